package proxy_test

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"lockcost/env/envtest"
	"lockcost/env/proxy"
)

func startRelay(t *testing.T, targets ...string) *proxy.Relay {
	t.Helper()
	r, err := proxy.NewRelay(targets...)
	skipIfUnsupported(t, err)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := r.Close(); err != nil {
			t.Error(err)
		}
	})
	return r
}

// skipIfUnsupported skips the test on systems without relays.
func skipIfUnsupported(t *testing.T, err error) {
	t.Helper()
	if errors.Is(err, errors.ErrUnsupported) {
		t.Skip(err)
	}
}

func medianRTT(t *testing.T, c *client) time.Duration {
	t.Helper()
	return envtest.Median(t, func() error {
		_, err := c.roundTrip("x")
		return err
	})
}

func TestRelay_Delay(t *testing.T) {
	server := startLineServer(t)
	r := startRelay(t, server.listener.Addr().String())
	direct, proxied := dial(t, server.listener.Addr().String()), dial(t, r.Addrs()[0])
	before := medianRTT(t, proxied) - medianRTT(t, direct)
	rtts := map[time.Duration]time.Duration{}
	for _, oneWay := range []time.Duration{10 * time.Millisecond, 20 * time.Millisecond} {
		r.SetDelay(oneWay, 0)
		rtts[oneWay] = medianRTT(t, proxied)
		if rtts[oneWay] < 2*oneWay {
			t.Errorf("one-way delay %v: RTT = %v, want at least twice that", oneWay, rtts[oneWay])
		}
	}
	if ratio := float64(rtts[20*time.Millisecond]) / float64(rtts[10*time.Millisecond]); ratio < 1.6 || ratio > 2.2 {
		t.Errorf("RTT ratio = %.2f, want about 2: %v", ratio, rtts)
	}
	r.SetDelay(0, 0)
	if after := medianRTT(t, proxied) - medianRTT(t, direct); after > 5*time.Millisecond+2*before {
		t.Errorf("overhead after removing the delay = %v, want about %v", after, before)
	}
}

// oneWayDelays returns the sorted times that n bytes take through a relay in each direction.
func oneWayDelays(t *testing.T, n int, oneWay, jitter time.Duration) (delays [2][]time.Duration) {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	r := startRelay(t, listener.Addr().String())
	r.SetDelay(oneWay, jitter)
	ends := [2]net.Conn{dial(t, r.Addrs()[0]).conn}
	if ends[1], err = listener.Accept(); err != nil {
		t.Fatal(err)
	}
	defer ends[1].Close()
	for from := range ends {
		for range n {
			start := time.Now()
			send(t, ends[from], "x")
			if _, err := ends[1-from].Read(make([]byte, 1)); err != nil {
				t.Fatal(err)
			}
			delays[from] = append(delays[from], time.Since(start))
		}
		slices.Sort(delays[from])
	}
	return delays
}

func TestRelay_DelaysBothDirections(t *testing.T) {
	const oneWay = 10 * time.Millisecond
	for direction, delays := range oneWayDelays(t, 15, oneWay, 0) {
		if delays[1] < oneWay {
			t.Errorf("direction %d: got %v, want at least %v", direction, delays, oneWay)
		}
	}
}

func TestRelay_Jitter(t *testing.T) {
	const oneWay, jitter = 6 * time.Millisecond, 8 * time.Millisecond
	for direction, delays := range oneWayDelays(t, 50, oneWay, jitter) {
		if p10, p90 := delays[4], delays[44]; p10 < oneWay-jitter/2 || p10 > oneWay || p90 < oneWay || p90-p10 < jitter/4 {
			t.Errorf("direction %d: got %v, want %v ± %v", direction, delays, oneWay, jitter/2)
		}
	}
}

// startEcho returns the address of a server that sends back every byte.
func startEcho(t *testing.T) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	wg.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			wg.Go(func() {
				defer conn.Close()
				_, _ = io.Copy(conn, conn)
			})
		}
	})
	t.Cleanup(func() { listener.Close(); wg.Wait() })
	return listener.Addr().String()
}

// echoBytes round-trips size random bytes through an echo server and returns the elapsed
// time.
func echoBytes(t *testing.T, addr string, size int) time.Duration {
	t.Helper()
	sent := make([]byte, size)
	for i := range sent {
		sent[i] = byte(rand.Uint32())
	}
	conn := dial(t, addr).conn
	received := make([]byte, size)
	start := time.Now()
	var sending sync.WaitGroup
	sending.Go(func() {
		if _, err := conn.Write(sent); err != nil {
			t.Error(err)
		}
	})
	_, err := io.ReadFull(conn, received)
	elapsed := time.Since(start)
	sending.Wait()
	if err != nil || !bytes.Equal(sent, received) {
		t.Fatalf("echo of %d bytes is corrupt: %v", size, err)
	}
	return elapsed
}

func TestRelay_JitterPreservesOrder(t *testing.T) {
	r := startRelay(t, startEcho(t))
	r.SetDelay(time.Millisecond, 2*time.Millisecond)
	echoBytes(t, r.Addrs()[0], 20<<20) // exceeds the queue
}

func TestRelay_DelayPreservesThroughput(t *testing.T) {
	const oneWay, size, chunk = 50 * time.Millisecond, 4 << 20, 32 << 10
	r := startRelay(t, startEcho(t))
	r.SetDelay(oneWay, 0)
	serial := size / chunk * oneWay
	if elapsed := echoBytes(t, r.Addrs()[0], size); elapsed < 2*oneWay || elapsed > serial/2 {
		t.Errorf("took %v, want far less than the %v of serial delays", elapsed, serial)
	}
}
