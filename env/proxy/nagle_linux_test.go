//go:build !portable

package proxy

import (
	"io"
	"net"
	"testing"
	"time"

	"lockcost/env/envtest"
)

func TestNagle(t *testing.T) {
	const ms, rtt = time.Millisecond, 2 * time.Millisecond
	var n nagle
	for _, step := range []struct {
		what     string
		event    func(at, rtt time.Duration)
		at, next time.Duration
	}{
		{"an idle server acknowledges at once", n.arrived, 100 * ms, 102 * ms},
		{"its answer comes after that ACK", n.serverWrote, 105 * ms, 102 * ms},
		{"a server that has answered delays its ACK", n.arrived, 110 * ms, 152 * ms},
		{"data that left before the arrival has no ACK", n.serverWrote, 109 * ms, 152 * ms},
		{"the next write has it", n.serverWrote, 113 * ms, 115 * ms},
		{"a further write changes nothing", n.serverWrote, 114 * ms, 115 * ms},
		{"the held data waits for an ACK too", n.arrived, 115 * ms, 157 * ms},
		{"a write after the timeout is no answer", n.serverWrote, 156 * ms, 157 * ms},
		{"so the server stops delaying", n.arrived, 157 * ms, 159 * ms},
	} {
		if step.event(step.at, rtt); n.next != step.next {
			t.Fatalf("%s: the next segment may arrive at %v, want %v", step.what, n.next, step.next)
		}
	}
}

// A client without TCP_NODELAY that writes twice before it reads would wait for a delayed ACK each time.
func TestQuickACK(t *testing.T) {
	envtest.Idle(t)
	envtest.Retry(t, func(t *testing.T, times *envtest.Times) {
		if quick, delayed := twoWrites(t, true), twoWrites(t, false); 4*quick > delayed {
			times.Errorf("got %v with QuickACK and %v without, want less than a quarter", quick, delayed)
		}
	})
}

// twoWrites returns the median time that two writes and their reply take through a relay.
func twoWrites(t *testing.T, quickACK bool) time.Duration {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(err)
	defer listener.Close()
	r, err := newRelay(Options{Targets: []string{listener.Addr().String()}, QuickACK: quickACK})
	check(err)
	defer r.Close()
	client, err := net.Dial("tcp", r.addrs[0])
	check(err)
	defer client.Close()
	check(client.(*net.TCPConn).SetNoDelay(false))
	server, err := listener.Accept()
	check(err)
	defer server.Close()
	return envtest.Median(t, func() error {
		for _, ends := range [][2]net.Conn{{client, server}, {client, server}, {server, client}} {
			_, err := io.WriteString(ends[0], "x")
			check(err)
			_, err = ends[1].Read(make([]byte, 1))
			check(err)
		}
		return nil
	})
}
