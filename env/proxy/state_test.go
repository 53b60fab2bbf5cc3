package proxy_test

import (
	"errors"
	"net"
	"os"
	"syscall"
	"testing"
	"time"

	"lockcost/env/envtest"
	"lockcost/env/proxy"
)

// fixture is a relay with two targets. Faults apply to the first; a round trip to the
// second proves that the relay has processed all earlier events.
type fixture struct {
	relay    *proxy.Relay
	listener *net.TCPListener
	control  net.Conn
}

func newFixture(t *testing.T) *fixture {
	t.Helper()
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	r := startRelay(t, listener.Addr().String(), startEcho(t).addr)
	return &fixture{r, listener, dial(t, r.Addrs()[1])}
}

func (f *fixture) set(t *testing.T, s proxy.State) {
	t.Helper()
	envtest.Linux(t)
	if err := f.relay.SetState(0, s); err != nil {
		t.Fatal(err)
	}
}

// sync waits until the relay has processed all earlier events.
func (f *fixture) sync(t *testing.T) {
	t.Helper()
	for range 2 {
		echo(t, f.control, "?")
	}
}

// connect opens a connection to the first target.
func (f *fixture) connect(t *testing.T) (client, server *net.TCPConn) {
	t.Helper()
	return dial(t, f.relay.Addrs()[0]), f.accept(t)
}

func (f *fixture) accept(t *testing.T) *net.TCPConn {
	t.Helper()
	if err := f.listener.SetDeadline(time.Time{}); err != nil {
		t.Fatal(err)
	}
	server, err := f.listener.AcceptTCP()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Close() })
	return server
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
func eachDirection(t *testing.T, test func(t *testing.T, f *fixture, d direction, from, to *net.TCPConn)) {
	for _, d := range directions {
		t.Run(d.name, func(t *testing.T) {
			f := newFixture(t)
			client, server := f.connect(t)
			from, to := d.pick(client, server)
			test(t, f, d, from, to)
		})
	}
}

// sendInFlight writes text and leaves it queued in the relay.
func (f *fixture) sendInFlight(t *testing.T, from net.Conn, text string) {
	t.Helper()
	f.set(t, proxy.State{Delay: time.Hour})
	send(t, from, text)
	f.sync(t)
}

func TestSetState_DelayAppliesToInFlightData(t *testing.T) {
	eachDirection(t, func(t *testing.T, f *fixture, _ direction, from, to *net.TCPConn) {
		f.sendInFlight(t, from, "one")
		f.set(t, proxy.State{Delay: time.Millisecond})
		expect(t, to, "one")
		const delay = 50 * time.Millisecond
		f.set(t, proxy.State{Delay: delay})
		start := time.Now()
		send(t, from, "two")
		expect(t, to, "two")
		if elapsed := time.Since(start); elapsed < delay {
			t.Errorf("took %v, want at least %v", elapsed, delay)
		}
	})
}

func TestCut_ResetsOpenConnections(t *testing.T) {
	eachDirection(t, func(t *testing.T, f *fixture, _ direction, from, to *net.TCPConn) {
		f.sync(t)
		before := openFiles(t)
		f.sendInFlight(t, from, "dropped")
		f.set(t, proxy.State{Cut: true, HoldRequests: true, HoldReplies: true})
		for _, conn := range []*net.TCPConn{from, to} {
			if n, err := conn.Read(make([]byte, 1)); !isReset(err) {
				t.Errorf("got %d bytes, %v, want a reset", n, err)
			}
		}
		awaitOpenFiles(t, before-2) // the relay's two sockets
		f.set(t, proxy.State{})
		client, server := f.connect(t)
		send(t, client, "again")
		expect(t, server, "again")
	})
}

func TestCut_ResetsNewConnections(t *testing.T) {
	f := newFixture(t)
	f.set(t, proxy.State{Cut: true})
	for range 3 {
		conn, err := net.Dial("tcp", f.relay.Addrs()[0])
		if err == nil {
			_, err = conn.Read(make([]byte, 1))
			conn.Close()
		}
		if !isReset(err) {
			t.Errorf("got %v, want a reset", err)
		}
	}
	f.expectNoConnection(t)
	f.set(t, proxy.State{})
	client, server := f.connect(t)
	send(t, server, "reply")
	expect(t, client, "reply")
}

func (f *fixture) expectNoConnection(t *testing.T) {
	t.Helper()
	if err := f.listener.SetDeadline(time.Now().Add(silenceWindow)); err != nil {
		t.Fatal(err)
	}
	if conn, err := f.listener.Accept(); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("Accept = %v, %v, want a timeout", conn, err)
	}
}

func TestSetState_Invalid(t *testing.T) {
	envtest.Linux(t)
	f := newFixture(t)
	for target, s := range map[int]proxy.State{-1: {}, 2: {}, 0: {Delay: -1}} {
		if err := f.relay.SetState(target, s); err == nil {
			t.Errorf("SetState(%d, %+v) succeeded, want an error", target, s)
		}
	}
	f.relay.Close()
	if err := f.relay.SetState(0, proxy.State{}); err == nil {
		t.Error("SetState succeeded after Close")
	}
}

func isReset(err error) bool { return errors.Is(err, syscall.ECONNRESET) }

func TestRedirect(t *testing.T) {
	envtest.Linux(t)
	f := newFixture(t)
	client, server := f.connect(t)
	if err := f.relay.Redirect(0, startEcho(t).addr); err != nil {
		t.Fatal(err)
	}
	expectClosed(t, client)
	expectClosed(t, server)
	echo(t, dial(t, f.relay.Addrs()[0]), "to the new server")
	echo(t, f.control, "another target keeps its connections")
}
