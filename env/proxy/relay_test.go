package proxy_test

import (
	"bytes"
	"io"
	"math/rand/v2"
	"net"
	"sync"
	"testing"
	"time"

	"lockcost/env/envtest"
	"lockcost/env/proxy"
)

func startRelay(t *testing.T, targets ...string) *proxy.Relay {
	t.Helper()
	r, err := proxy.NewRelay(targets...)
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

func medianRTT(t *testing.T, c net.Conn) time.Duration {
	t.Helper()
	return envtest.Median(t, func() error {
		echo(t, c, "x")
		return nil
	})
}

func TestRelay_Delay(t *testing.T) {
	envtest.Idle(t)
	envtest.Retry(t, testRelayDelay)
}

func testRelayDelay(t *testing.T, times *envtest.Times) {
	server := startEcho(t)
	r := startRelay(t, server.addr)
	direct, proxied := dial(t, server.addr), dial(t, r.Addrs()[0])
	before := medianRTT(t, proxied) - medianRTT(t, direct)
	rtts := map[time.Duration]time.Duration{}
	for _, oneWay := range []time.Duration{10 * time.Millisecond, 20 * time.Millisecond} {
		r.SetDelay(oneWay)
		rtts[oneWay] = medianRTT(t, proxied)
		if rtts[oneWay] < 2*oneWay {
			t.Errorf("one-way delay %v: RTT = %v, want at least twice that", oneWay, rtts[oneWay])
		}
	}
	if ratio := float64(rtts[20*time.Millisecond]) / float64(rtts[10*time.Millisecond]); ratio < 1.6 || ratio > 2.2 {
		times.Errorf("RTT ratio = %.2f, want about 2: %v", ratio, rtts)
	}
	r.SetDelay(0)
	if after := medianRTT(t, proxied) - medianRTT(t, direct); after > 5*time.Millisecond+2*before {
		times.Errorf("overhead after removing the delay = %v, want about %v", after, before)
	}
}

// echoBytes round-trips size random bytes through an echo server and returns the elapsed
// time.
func echoBytes(t *testing.T, addr string, size int) time.Duration {
	t.Helper()
	sent := make([]byte, size)
	for i := range sent {
		sent[i] = byte(rand.Uint32())
	}
	conn := dial(t, addr)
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

func TestRelay_DelayPreservesOrder(t *testing.T) {
	r := startRelay(t, startEcho(t).addr)
	r.SetDelay(time.Millisecond)
	echoBytes(t, r.Addrs()[0], 20<<20) // exceeds the queue
}

func TestRelay_DelayPreservesThroughput(t *testing.T) {
	envtest.Idle(t)
	envtest.SkipUnderRace(t)
	const oneWay, size, chunk = 50 * time.Millisecond, 4 << 20, 32 << 10
	r := startRelay(t, startEcho(t).addr)
	r.SetDelay(oneWay)
	serial := size / chunk * oneWay
	if elapsed := echoBytes(t, r.Addrs()[0], size); elapsed < 2*oneWay || elapsed > serial/2 {
		t.Errorf("took %v, want far less than the %v of serial delays", elapsed, serial)
	}
}
