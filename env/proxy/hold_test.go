package proxy_test

import (
	"errors"
	"io"
	"net"
	"testing"
	"time"

	"lockcost/env/proxy"
)

func TestHold_BlocksOneDirection(t *testing.T) {
	eachDirection(t, func(t *testing.T, f *fixture, d direction, from, to *net.TCPConn) {
		f.set(t, d.hold)
		send(t, from, "first ")
		send(t, to, "reverse")
		expect(t, from, "reverse")
		expectSilence(t, to)
		echo(t, f.control, "unaffected")
		send(t, from, "second")
		f.set(t, proxy.State{})
		expect(t, to, "first second")
		send(t, from, " third")
		expect(t, to, " third")
	})
}

func TestHoldFrom_DeliversAfterClientCloses(t *testing.T) {
	eachDirection(t, func(t *testing.T, f *fixture, d direction, from, to *net.TCPConn) {
		f.set(t, proxy.State{HoldFrom: "COMMIT"})
		send(t, from, "UPDATE")
		expect(t, to, "UPDATE")
		send(t, from, "COMMIT")
		if d.hold.HoldRequests { // replies are never held
			from.Close()
			expectSilence(t, to)
			f.set(t, proxy.State{})
		}
		expect(t, to, "COMMIT")
	})
}

func TestHold_DelaysEOF(t *testing.T) {
	for _, tc := range []struct {
		name string
		end  func(from *net.TCPConn) error
	}{
		{"closed", (*net.TCPConn).Close},
		{"reset", func(from *net.TCPConn) error { return errors.Join(from.SetLinger(0), from.Close()) }},
	} {
		t.Run(tc.name, func(t *testing.T) {
			eachDirection(t, func(t *testing.T, f *fixture, d direction, from, to *net.TCPConn) {
				f.sendInFlight(t, from, "in flight, ")
				f.set(t, d.hold)
				send(t, from, "held, ")
				if tc.name == "reset" {
					f.sync(t) // it has arrived in the relay's socket
				}
				if err := tc.end(from); err != nil {
					t.Fatal(err)
				}
				f.sync(t)
				expectSilence(t, to)
				send(t, to, "discarded") // triggers a reset
				f.sync(t)
				send(t, to, "discarded")
				expectSilence(t, to)
				f.set(t, proxy.State{})
				expect(t, to, "in flight, held, ")
				expectClosed(t, to)
			})
		})
	}
}

func TestHold_EOFInOppositeDirection(t *testing.T) {
	eachDirection(t, func(t *testing.T, f *fixture, d direction, from, to *net.TCPConn) {
		f.set(t, d.hold)
		send(t, from, "lost")
		send(t, to, "bye")
		to.Close()
		expect(t, from, "bye")
		expectClosed(t, from)
	})
}

func TestHold_FreesClosedConnections(t *testing.T) {
	both := proxy.State{HoldRequests: true, HoldReplies: true}
	for name, hold := range map[string]proxy.State{"requests": directions[0].hold, "replies": directions[1].hold,
		"both": both} {
		for _, first := range []string{"client", "server"} {
			t.Run(name+" "+first+" first", func(t *testing.T) {
				f := newFixture(t)
				f.sync(t)
				before := openFiles(t)
				for range 10 {
					client, server := f.connect(t)
					f.set(t, hold)
					ends := map[string]net.Conn{"client": client, "server": server}
					send(t, client, "request")
					send(t, server, "reply")
					f.sync(t)
					ends[first].Close()
					f.sync(t)
					client.Close()
					server.Close()
					f.set(t, hold) // changes nothing
					awaitOpenFiles(t, before)
					f.set(t, proxy.State{})
				}
			})
		}
	}
}

func TestHold_NewConnection(t *testing.T) {
	f := newFixture(t)
	f.sync(t)
	before := openFiles(t)
	f.set(t, directions[0].hold)
	open, closed := dial(t, f.relay.Addrs()[0]), dial(t, f.relay.Addrs()[0])
	send(t, open, "request")
	send(t, closed, "abandoned")
	f.sync(t)
	closed.Close()
	awaitOpenFiles(t, before+2) // both sockets of the open connection
	f.expectNoConnection(t)
	expectSilence(t, open)
	f.set(t, proxy.State{})
	server := f.accept(t)
	expect(t, server, "request")
	send(t, server, "reply")
	expect(t, open, "reply")
	f.expectNoConnection(t)
}

func TestHold_ConnectionRefused(t *testing.T) {
	f := newFixture(t)
	f.listener.Close()
	f.set(t, directions[1].hold)
	conn := dial(t, f.relay.Addrs()[0])
	send(t, conn, "request")
	f.sync(t)
	expectSilence(t, conn)
	f.set(t, proxy.State{})
	expectClosed(t, conn)
	f.sync(t) // the other target still works
}

func TestRelay_Backpressure(t *testing.T) {
	for _, delayed := range []bool{false, true} {
		eachDirection(t, func(t *testing.T, f *fixture, d direction, from, to *net.TCPConn) {
			f.set(t, d.hold)
			if delayed {
				f.set(t, proxy.State{Delay: time.Hour})
			}
			_ = from.SetWriteDeadline(time.Now().Add(300 * time.Millisecond))
			const size = 128 << 20 // the queue and the sockets' buffers take some of it
			n, err := from.Write(make([]byte, size))
			if err == nil || n > size/2 {
				t.Errorf("wrote %d bytes, %v, want backpressure", n, err)
			}
			from.Close()
			f.set(t, proxy.State{})
			if got, err := io.Copy(io.Discard, to); got != int64(n) || err != nil {
				t.Errorf("got %d bytes, want %d: %v", got, n, err)
			}
		})
	}
}
