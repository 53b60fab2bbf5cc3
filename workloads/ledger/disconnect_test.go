package ledger

import (
	"database/sql"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"lockcost/env/database"
	"lockcost/env/proxy/proxytest"
)

// openProxied opens a pool through a proxy that can drop messages.
func (f *fixture) openProxied(t *testing.T, size int, options ...Option) (*DB, *proxytest.Proxy) {
	t.Helper()
	l := proxytest.New(t, f.address.Addr)
	return f.open(t, f.address.WithAddr(l.Addr()), size, options...), l
}

// Whichever message is lost, the order is charged once and Charge reports it. A pool of
// one has to reconnect; a pool of two uses its other connection.
func TestGuards_MessageLost(t *testing.T) {
	forEachEngine(t, func(t *testing.T, f *fixture) {
		for size := 1; size <= 2; size++ {
			f := newFixture(t, f.server)
			id := int64(orders) // the fixture's own orders may be too few
			d, l := f.openProxied(t, size)
			for name, g := range guards(d) {
				for _, c := range []struct {
					what string
					cut  func(int) <-chan struct{}
				}{{"request", l.CutRequest}, {"reply", l.CutReply}} {
					for n := 1; n <= guardCases[name].roundTrips; n++ {
						id++
						if err := f.admin.Seed(t.Context(), id, 1); err != nil {
							t.Fatal(err)
						}
						what := fmt.Sprintf("%s guard, %s %d lost", name, c.what, n)
						lost := c.cut(n)
						o, err := g.Read(t.Context(), id, 7)
						if err != nil {
							t.Fatalf("%s: Read: %v", what, err)
						}
						outcome, err := g.Charge(t.Context(), o, 7)
						if err != nil || outcome != Charged {
							t.Fatalf("%s: Charge: %v, %v, want charged", what, outcome, err)
						}
						<-lost
					}
				}
			}
			got, err := f.admin.Audit(t.Context(), 1, int(id))
			if want := (Audit{Orders: id - orders, Charges: id - orders}); got != want || err != nil {
				t.Errorf("audit %+v, %v; want %+v", got, err, want)
			}
		}
	})
}

func TestGuards_RoundTrips(t *testing.T) {
	forEachEngine(t, func(t *testing.T, f *fixture) {
		const rtt = 2 * time.Millisecond
		d := f.open(t, f.dsn, 1, WithRTT(rtt))
		if f.server == postgresServer {
			time.Sleep(1100 * time.Millisecond) // idle long enough for pgx's default ping
		}
		var id int64
		for name, g := range guards(d) {
			id++
			before := d.RoundTrips()
			start := time.Now()
			mustCharge(t, g, mustRead(t, g, id, 7), 7, Charged)
			if got, want := time.Since(start), time.Duration(guardCases[name].roundTrips)*rtt; got < want {
				t.Errorf("%s: job took %v, want at least %v", name, got, want)
			}
			if got := d.RoundTrips() - before; got != int64(guardCases[name].roundTrips) {
				t.Errorf("%s: got %d round trips, want %d", name, got, guardCases[name].roundTrips)
			}
		}
	})
}

// The connection that reads a lost COMMIT back may die as well.
func TestResolve_ConnectionLost(t *testing.T) {
	forEachEngine(t, func(t *testing.T, f *fixture) {
		d, l := f.openProxied(t, 3)
		g := d.Plain()
		for n := 1; n <= 4; n++ { // begin, lock, select, rollback
			id := int64(n)
			o := mustRead(t, g, id, 0)
			commit, again := l.CutReply(4), l.CutReply(4+n)
			mustCharge(t, g, o, 0, Charged)
			<-commit
			<-again
		}
		if got, want := f.audit(t), (Audit{Orders: 4, Charges: 4}); got != want {
			t.Errorf("audit %+v, want %+v", got, want)
		}
	})
}

// openKillable is like openProxied, but dials fail while dead is set.
func (f *fixture) openKillable(t *testing.T) (d *DB, l *proxytest.Proxy, dead *atomic.Bool) {
	t.Helper()
	dead = new(atomic.Bool)
	d, l = f.openProxied(t, 1, func(d *DB) {
		d.address.Connector = killable{d.address.Connector, dead}
	})
	return d, l, dead
}

type killable struct {
	database.Connector
	dead *atomic.Bool
}

func (k killable) Open(o database.Options) (*sql.DB, error) {
	wrap := o.Wrap
	o.Wrap = func(c net.Conn) (net.Conn, error) {
		if k.dead.Load() {
			_ = c.Close()
			return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
		}
		return wrap(c)
	}
	return k.Connector.Open(o)
}

func TestCharge_ServerDownAtCommit(t *testing.T) {
	forEachEngine(t, func(t *testing.T, f *fixture) {
		d, l, dead := f.openKillable(t)
		o := mustRead(t, d.Plain(), 1, 0)
		dead.Store(true)
		l.CutReply(4)
		_, err := d.Plain().Charge(t.Context(), o, 0)
		if !errors.Is(err, ErrUnresolved) || Kind(err) != "ledger-unresolved" || IsTimeout(err) {
			t.Errorf("%v (%s), want ErrUnresolved", err, Kind(err))
		}
		dead.Store(false) // the pool recovers
		if o := mustRead(t, d.Plain(), 1, 0); !o.Paid {
			t.Error("got an unpaid order, want it paid by the unacknowledged COMMIT")
		}
	})
}

// A client that dies between the marker and the charge leaves neither.
func TestCharge_ClientCrash(t *testing.T) {
	forEachEngine(t, func(t *testing.T, f *fixture) {
		d, l, dead := f.openKillable(t)
		for n := 1; n <= 4; n++ { // begin, marker, update, insert: each was executed
			id := int64(n)
			o := mustRead(t, d.markerFallback(), id, 0)
			dead.Store(true)
			lost := l.CutReply(n)
			_, err := d.markerFallback().Charge(t.Context(), o, 0)
			<-lost
			dead.Store(false)
			if err == nil || errors.Is(err, ErrUnresolved) || Kind(err) != "ledger-connection" {
				t.Errorf("reply %d lost: %v (%s), want a lost connection", n, err, Kind(err))
			}
			// Another holder can still charge the order.
			o = mustRead(t, f.markerFallback(), id, 0)
			if o.Paid {
				t.Errorf("reply %d lost: the order reads as paid", n)
			}
			if n := f.count(t, "SELECT COUNT(*) FROM "+f.tables.markers+" WHERE order_id = ?", id); n != 0 {
				t.Errorf("reply %d lost: a marker without a charge", n)
			}
			mustCharge(t, f.markerFallback(), o, 0, Charged)
		}
		if got, want := f.audit(t), (Audit{Orders: 4, Charges: 4}); got != want {
			t.Errorf("audit %+v, want %+v", got, want)
		}
	})
}

func TestMint_ReplyLost(t *testing.T) {
	forEachEngine(t, func(t *testing.T, f *fixture) {
		d, l := f.openProxied(t, 2)
		last := uint64(0)
		for n := range 6 {
			if n%2 == 1 {
				l.CutReply(1)
			}
			token, err := d.Mint(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			if token <= last {
				t.Fatalf("got token %d, want more than %d", token, last)
			}
			last = token
		}
	})
}

// After a lost reply, the retry must recognize its own fence, and nobody else's.
func TestToken_ReplyLost(t *testing.T) {
	forEachEngine(t, func(t *testing.T, f *fixture) {
		d, l := f.openProxied(t, 2)
		mustCharge(t, f.Token(), mustRead(t, f.Token(), 1, 6), 6, Charged)
		lost := l.CutReply(1)
		if o := mustRead(t, d.Token(), 1, 7); !o.Paid {
			t.Error("got an unpaid order, want the paid one")
		}
		<-lost
		lost = l.CutReply(1)
		if _, err := d.Token().Read(t.Context(), 1, 7); !errors.Is(err, ErrStale) {
			t.Errorf("another holder with the same token: got %v, want ErrStale", err)
		}
		<-lost
	})
}
