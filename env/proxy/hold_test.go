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

func TestHeldDirectionPassesNothingUntilItIsMended(t *testing.T) {
	eachDirection(t, func(t *testing.T, b *broken, d direction, from, to *net.TCPConn) {
		b.set(t, d.hold)
		says(t, from, "first ")
		says(t, to, "the other way")
		hears(t, from, "the other way")
		hearsNothing(t, to)
		b.bystander.mustAsk(t, "is the other link whole?")
		says(t, from, "second")
		b.set(t, proxy.State{})
		hears(t, to, "first second")
		says(t, from, " third")
		hears(t, to, " third")
	})
}

func TestHoldFrom_DeliversAfterClientCloses(t *testing.T) {
	eachDirection(t, func(t *testing.T, b *broken, d direction, from, to *net.TCPConn) {
		b.set(t, proxy.State{HoldFrom: "COMMIT"})
		says(t, from, "UPDATE")
		hears(t, to, "UPDATE")
		says(t, from, "COMMIT")
		if d.hold.HoldRequests { // replies are never held
			from.Close()
			hearsNothing(t, to)
			b.set(t, proxy.State{})
		}
		hears(t, to, "COMMIT")
	})
}

func TestHoldKeepsWhatIsUnderWay(t *testing.T) {
	eachDirection(t, func(t *testing.T, b *broken, d direction, from, to *net.TCPConn) {
		b.under(t, from, "under way")
		b.set(t, d.hold)
		hearsNothing(t, to)
		b.set(t, proxy.State{})
		hears(t, to, "under way")
	})
}

func TestEndIsHeldToo(t *testing.T) {
	for _, how := range []struct {
		name string
		end  func(from *net.TCPConn) error
	}{
		{"closed", (*net.TCPConn).Close},
		{"reset", func(from *net.TCPConn) error { return errors.Join(from.SetLinger(0), from.Close()) }},
	} {
		t.Run(how.name, func(t *testing.T) {
			eachDirection(t, func(t *testing.T, b *broken, d direction, from, to *net.TCPConn) {
				b.under(t, from, "under way, ")
				b.set(t, d.hold)
				says(t, from, "held, ")
				if how.name == "reset" {
					b.settled(t) // it has arrived in the relay's socket
				}
				if err := how.end(from); err != nil {
					t.Fatal(err)
				}
				b.settled(t)
				hearsNothing(t, to)
				says(t, to, "to nobody") // the answer is a reset
				b.settled(t)
				says(t, to, "to nobody")
				hearsNothing(t, to)
				b.set(t, proxy.State{})
				hears(t, to, "under way, held, ")
				if n, err := to.Read(make([]byte, 1)); n > 0 || err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
					t.Errorf("after the end: %d bytes, %v", n, err)
				}
			})
		})
	}
}

// The end of a direction that is not held arrives, after the last data.
func TestEndPassesTheOtherWay(t *testing.T) {
	eachDirection(t, func(t *testing.T, b *broken, d direction, from, to *net.TCPConn) {
		b.set(t, d.hold)
		says(t, from, "lost")
		says(t, to, "farewell")
		to.Close()
		hears(t, from, "farewell")
		if n, err := from.Read(make([]byte, 1)); err == nil {
			t.Errorf("after the end: %d bytes, %v", n, err)
		}
	})
}

func TestHeldConnectionWithoutEndsIsFreed(t *testing.T) {
	both := proxy.State{HoldRequests: true, HoldReplies: true}
	for name, hold := range map[string]proxy.State{"requests": directions[0].hold, "replies": directions[1].hold, "both": both} {
		for _, first := range []string{"client", "server"} {
			t.Run(name+" "+first+" first", func(t *testing.T) {
				b := startBroken(t)
				b.settled(t)
				before := openFiles(t)
				for range 10 {
					client, server := b.connect(t)
					b.set(t, hold)
					ends := map[string]net.Conn{"client": client, "server": server}
					says(t, client, "request")
					says(t, server, "reply")
					b.settled(t)
					ends[first].Close()
					b.settled(t)
					client.Close()
					server.Close()
					b.set(t, hold) // changes nothing
					closesAll(t, before)
					b.set(t, proxy.State{})
				}
			})
		}
	}
}

func TestConnectionThatIsMadeInsideAHole(t *testing.T) {
	b := startBroken(t)
	b.settled(t)
	before := openFiles(t)
	b.set(t, directions[0].hold)
	stays, leaves := dial(t, b.relay.Addrs()[0]).conn, dial(t, b.relay.Addrs()[0]).conn
	says(t, stays, "request")
	says(t, leaves, "of one who has left")
	b.settled(t)
	leaves.Close()
	closesAll(t, before+2) // the two of the connection that stays
	b.notConnected(t)
	hearsNothing(t, stays)
	b.set(t, proxy.State{})
	if err := b.listener.SetDeadline(time.Time{}); err != nil {
		t.Fatal(err)
	}
	server, err := b.listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	hears(t, server, "request")
	says(t, server, "reply")
	hears(t, stays, "reply")
	b.notConnected(t)
}

func TestRefusalIsHeldAsAReply(t *testing.T) {
	b := startBroken(t)
	b.listener.Close()
	b.set(t, directions[1].hold)
	conn := dial(t, b.relay.Addrs()[0]).conn
	says(t, conn, "request")
	b.settled(t)
	hearsNothing(t, conn)
	b.set(t, proxy.State{})
	if err := conn.SetReadDeadline(time.Time{}); err != nil {
		t.Fatal(err)
	}
	if n, err := conn.Read(make([]byte, 1)); err == nil {
		t.Errorf("got %d bytes without a server", n)
	}
}

func TestHoleIsBoundedAndLosesNothing(t *testing.T) {
	eachDirection(t, func(t *testing.T, b *broken, d direction, from, to *net.TCPConn) {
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
