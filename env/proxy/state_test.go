package proxy_test

import (
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"time"

	"lockcost/env/proxy"
)

// fixture is a relay whose first link the test breaks. The second link stays
// whole: an answer through it shows that the relay has read everything that was
// sent before.
type fixture struct {
	relay    *proxy.Relay
	listener *net.TCPListener
	control  *client
}

func newFixture(t *testing.T) *fixture {
	t.Helper()
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	r := startRelay(t, listener.Addr().String(), startLineServer(t).listener.Addr().String())
	return &fixture{r, listener, dial(t, r.Addrs()[1])}
}

func (b *fixture) set(t *testing.T, s proxy.State) {
	t.Helper()
	if err := b.relay.SetState(0, s); err != nil {
		t.Fatal(err)
	}
}

// sync returns when the relay has seen everything that happened before.
func (b *fixture) sync(t *testing.T) {
	t.Helper()
	for range 2 {
		b.control.mustEcho(t, "?")
	}
}

// connect opens a connection through the first link.
func (b *fixture) connect(t *testing.T) (client, server *net.TCPConn) {
	t.Helper()
	client = dial(t, b.relay.Addrs()[0]).conn.(*net.TCPConn)
	if err := b.listener.SetDeadline(time.Time{}); err != nil {
		t.Fatal(err)
	}
	server, err := b.listener.AcceptTCP()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Close() })
	return client, server
}

// silenceWindow is how long a test waits for data that must not arrive.
const silenceWindow = 100 * time.Millisecond

// send writes a text to a connection.
func send(t *testing.T, conn net.Conn, text string) {
	t.Helper()
	if _, err := io.WriteString(conn, text); err != nil {
		t.Fatal(err)
	}
}

// expect checks the next text from a connection.
func expect(t *testing.T, conn net.Conn, text string) {
	t.Helper()
	got := make([]byte, len(text))
	if err := conn.SetReadDeadline(time.Time{}); err != nil {
		t.Fatal(err)
	}
	if n, err := io.ReadFull(conn, got); err != nil || string(got) != text {
		t.Fatalf("got %q, %v, want %q", got[:n], err, text)
	}
}

// expectSilence checks that neither data arrives nor the end.
func expectSilence(t *testing.T, conn net.Conn) {
	t.Helper()
	if err := conn.SetReadDeadline(time.Now().Add(silenceWindow)); err != nil {
		t.Fatal(err)
	}
	got := make([]byte, 1)
	if n, err := conn.Read(got); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("got %q, %v, want nothing", got[:n], err)
	}
}

// direction is a direction of a connection that can be held.
type direction struct {
	name string
	hold proxy.State
	pick func(client, server *net.TCPConn) (from, to *net.TCPConn)
}

var directions = []direction{
	{"requests", proxy.State{HoldRequests: true}, func(c, s *net.TCPConn) (from, to *net.TCPConn) { return c, s }},
	{"replies", proxy.State{HoldReplies: true}, func(c, s *net.TCPConn) (from, to *net.TCPConn) { return s, c }},
}

// eachDirection runs a test for each direction, with a new connection.
func eachDirection(t *testing.T, test func(t *testing.T, b *fixture, d direction, from, to *net.TCPConn)) {
	for _, d := range directions {
		t.Run(d.name, func(t *testing.T) {
			b := newFixture(t)
			client, server := b.connect(t)
			from, to := d.pick(client, server)
			test(t, b, d, from, to)
		})
	}
}

// sendInFlight writes a text that the relay reads but does not pass on yet.
func (b *fixture) sendInFlight(t *testing.T, from net.Conn, text string) {
	t.Helper()
	b.set(t, proxy.State{Delay: time.Hour})
	send(t, from, text)
	b.sync(t)
}

func TestSetState_DelayAppliesToInFlightData(t *testing.T) {
	eachDirection(t, func(t *testing.T, b *fixture, _ direction, from, to *net.TCPConn) {
		b.sendInFlight(t, from, "one")
		b.set(t, proxy.State{Delay: time.Millisecond})
		expect(t, to, "one")
		const delay = 50 * time.Millisecond
		b.set(t, proxy.State{Delay: delay})
		start := time.Now()
		send(t, from, "two")
		expect(t, to, "two")
		if elapsed := time.Since(start); elapsed < delay {
			t.Errorf("took %v at a delay of %v", elapsed, delay)
		}
	})
}

func TestCut_ResetsOpenConnections(t *testing.T) {
	eachDirection(t, func(t *testing.T, b *fixture, _ direction, from, to *net.TCPConn) {
		b.sync(t)
		before := openFiles(t)
		b.sendInFlight(t, from, "dropped")
		b.set(t, proxy.State{Cut: true, HoldRequests: true, HoldReplies: true})
		for _, conn := range []*net.TCPConn{from, to} {
			if n, err := conn.Read(make([]byte, 1)); !isReset(err) {
				t.Errorf("got %d bytes, %v, want a reset", n, err)
			}
		}
		awaitOpenFiles(t, before-2) // the relay's
		b.set(t, proxy.State{})
		client, server := b.connect(t)
		send(t, client, "anew")
		expect(t, server, "anew")
	})
}

func TestCut_ResetsNewConnections(t *testing.T) {
	b := newFixture(t)
	b.set(t, proxy.State{Cut: true})
	for range 3 {
		conn, err := net.Dial("tcp", b.relay.Addrs()[0])
		if err == nil {
			_, err = conn.Read(make([]byte, 1))
			conn.Close()
		}
		if !isReset(err) {
			t.Errorf("got %v, want a reset", err)
		}
	}
	b.expectNoConnection(t)
	b.set(t, proxy.State{})
	client, server := b.connect(t)
	send(t, server, "reply")
	expect(t, client, "reply")
}

// expectNoConnection checks that no connection to the server is made.
func (b *fixture) expectNoConnection(t *testing.T) {
	t.Helper()
	if err := b.listener.SetDeadline(time.Now().Add(silenceWindow)); err != nil {
		t.Fatal(err)
	}
	if conn, err := b.listener.Accept(); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("the server was connected to: %v, %v", conn, err)
	}
}

// timeTransfer sends this many bytes and returns how long they take.
func timeTransfer(t *testing.T, from, to net.Conn, size int) time.Duration {
	t.Helper()
	start := time.Now()
	failed := make(chan error, 1)
	go func() {
		_, err := from.Write(make([]byte, size))
		failed <- err
	}()
	n, err := io.CopyN(io.Discard, to, int64(size))
	if err := errors.Join(err, <-failed); err != nil {
		t.Fatalf("%d of %d bytes came: %v", n, size, err)
	}
	return time.Since(start)
}

func TestSetState_BandwidthLimit(t *testing.T) {
	eachDirection(t, func(t *testing.T, b *fixture, _ direction, from, to *net.TCPConn) {
		const size, slow, fast = 300_000, 400_000, 1_600_000
		elapsed := map[int64]time.Duration{}
		for _, rate := range []int64{slow, fast} {
			b.set(t, proxy.State{BytesPerS: rate})
			elapsed[rate] = timeTransfer(t, from, to, size)
			// After a pause, two pieces pass at once.
			minimum := time.Duration(float64(size)/float64(rate)*float64(time.Second)) - 20*time.Millisecond
			if elapsed[rate] < minimum {
				t.Errorf("%d bytes at %d/s took %v, less than %v", size, rate, elapsed[rate], minimum)
			}
		}
		if ratio := float64(elapsed[slow]) / float64(elapsed[fast]); ratio < 2 {
			t.Errorf("at a quarter of the rate it takes %.2f times as long: %v", ratio, elapsed)
		}
		b.set(t, proxy.State{BytesPerS: 1})
		send(t, from, "a sentence of more than ten seconds")
		b.sync(t)
		b.set(t, proxy.State{})
		start := time.Now()
		expect(t, to, "a sentence of more than ten seconds")
		if elapsed := time.Since(start); elapsed > 10*time.Second {
			t.Errorf("a bound that is gone held bytes back for %v", elapsed)
		}
	})
}

func TestSetState_Invalid(t *testing.T) {
	b := newFixture(t)
	for target, s := range map[int]proxy.State{-1: {}, 2: {}, 0: {Delay: -1}, 1: {BytesPerS: -1}} {
		if err := b.relay.SetState(target, s); err == nil {
			t.Errorf("link %d was put into %+v", target, s)
		}
	}
	b.relay.Close()
	if err := b.relay.SetState(0, proxy.State{}); err == nil {
		t.Error("a closed relay was put into a state")
	}
}

func isReset(err error) bool { return errors.Is(err, syscall.ECONNRESET) }
