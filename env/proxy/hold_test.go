package proxy_test

import (
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"time"

	"lockcost/env/proxy"
)

func TestHold_BlocksOneDirection(t *testing.T) {
	eachDirection(t, func(t *testing.T, b *fixture, d direction, from, to *net.TCPConn) {
		b.set(t, d.hold)
		send(t, from, "first ")
		send(t, to, "the other way")
		expect(t, from, "the other way")
		expectSilence(t, to)
		b.control.mustEcho(t, "is the other link whole?")
		send(t, from, "second")
		b.set(t, proxy.State{})
		expect(t, to, "first second")
		send(t, from, " third")
		expect(t, to, " third")
	})
}

func TestHoldFrom_DeliversAfterClientCloses(t *testing.T) {
	eachDirection(t, func(t *testing.T, b *fixture, d direction, from, to *net.TCPConn) {
		b.set(t, proxy.State{HoldFrom: "COMMIT"})
		send(t, from, "UPDATE")
		expect(t, to, "UPDATE")
		send(t, from, "COMMIT")
		if d.hold.HoldRequests { // replies are never held
			from.Close()
			expectSilence(t, to)
			b.set(t, proxy.State{})
		}
		expect(t, to, "COMMIT")
	})
}

func TestHold_KeepsInFlightData(t *testing.T) {
	eachDirection(t, func(t *testing.T, b *fixture, d direction, from, to *net.TCPConn) {
		b.sendInFlight(t, from, "under way")
		b.set(t, d.hold)
		expectSilence(t, to)
		b.set(t, proxy.State{})
		expect(t, to, "under way")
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
			eachDirection(t, func(t *testing.T, b *fixture, d direction, from, to *net.TCPConn) {
				b.sendInFlight(t, from, "under way, ")
				b.set(t, d.hold)
				send(t, from, "held, ")
				if tc.name == "reset" {
					b.sync(t) // it has arrived in the relay's socket
				}
				if err := tc.end(from); err != nil {
					t.Fatal(err)
				}
				b.sync(t)
				expectSilence(t, to)
				send(t, to, "to nobody") // the answer is a reset
				b.sync(t)
				send(t, to, "to nobody")
				expectSilence(t, to)
				b.set(t, proxy.State{})
				expect(t, to, "under way, held, ")
				if n, err := to.Read(make([]byte, 1)); n > 0 || err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
					t.Errorf("after the end: %d bytes, %v", n, err)
				}
			})
		})
	}
}

// The end of a direction that is not held arrives, after the last data.
func TestHold_EOFInOppositeDirection(t *testing.T) {
	eachDirection(t, func(t *testing.T, b *fixture, d direction, from, to *net.TCPConn) {
		b.set(t, d.hold)
		send(t, from, "lost")
		send(t, to, "farewell")
		to.Close()
		expect(t, from, "farewell")
		if n, err := from.Read(make([]byte, 1)); err == nil {
			t.Errorf("after the end: %d bytes, %v", n, err)
		}
	})
}

func TestHold_FreesClosedConnections(t *testing.T) {
	both := proxy.State{HoldRequests: true, HoldReplies: true}
	for name, hold := range map[string]proxy.State{"requests": directions[0].hold, "replies": directions[1].hold, "both": both} {
		for _, first := range []string{"client", "server"} {
			t.Run(name+" "+first+" first", func(t *testing.T) {
				b := newFixture(t)
				b.sync(t)
				before := openFiles(t)
				for range 10 {
					client, server := b.connect(t)
					b.set(t, hold)
					ends := map[string]net.Conn{"client": client, "server": server}
					send(t, client, "request")
					send(t, server, "reply")
					b.sync(t)
					ends[first].Close()
					b.sync(t)
					client.Close()
					server.Close()
					b.set(t, hold) // changes nothing
					awaitOpenFiles(t, before)
					b.set(t, proxy.State{})
				}
			})
		}
	}
}

func TestHold_NewConnection(t *testing.T) {
	b := newFixture(t)
	b.sync(t)
	before := openFiles(t)
	b.set(t, directions[0].hold)
	open, closed := dial(t, b.relay.Addrs()[0]).conn, dial(t, b.relay.Addrs()[0]).conn
	send(t, open, "request")
	send(t, closed, "of one who has left")
	b.sync(t)
	closed.Close()
	awaitOpenFiles(t, before+2) // the two of the connection that stays
	b.expectNoConnection(t)
	expectSilence(t, open)
	b.set(t, proxy.State{})
	if err := b.listener.SetDeadline(time.Time{}); err != nil {
		t.Fatal(err)
	}
	server, err := b.listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	expect(t, server, "request")
	send(t, server, "reply")
	expect(t, open, "reply")
	b.expectNoConnection(t)
}

func TestHold_ConnectionRefused(t *testing.T) {
	b := newFixture(t)
	b.listener.Close()
	b.set(t, directions[1].hold)
	conn := dial(t, b.relay.Addrs()[0]).conn
	send(t, conn, "request")
	b.sync(t)
	expectSilence(t, conn)
	b.set(t, proxy.State{})
	if err := conn.SetReadDeadline(time.Time{}); err != nil {
		t.Fatal(err)
	}
	if n, err := conn.Read(make([]byte, 1)); err == nil {
		t.Errorf("got %d bytes without a server", n)
	}
}

func TestHold_Backpressure(t *testing.T) {
	eachDirection(t, func(t *testing.T, b *fixture, d direction, from, to *net.TCPConn) {
		b.set(t, d.hold)
		if err := from.SetWriteDeadline(time.Now().Add(time.Second)); err != nil {
			t.Fatal(err)
		}
		const size = 128 << 20
		n, err := from.Write(make([]byte, size))
		if err == nil || n > size/2 {
			t.Errorf("%d bytes are in a hole (%v)", n, err)
		}
		from.Close()
		b.set(t, proxy.State{})
		if got, err := io.Copy(io.Discard, to); got != int64(n) || err != nil {
			t.Errorf("%d of %d bytes came out of it: %v", got, n, err)
		}
	})
}
