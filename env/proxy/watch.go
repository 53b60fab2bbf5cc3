package proxy

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// tripTimeout limits the wait for a reply.
const tripTimeout = 5 * time.Second

// The pauses between two round trips of a watch vary from half to one and a
// half of these times, so that the trips do not coincide with other periodic
// work. Fewer trips go around the link, because we need only their median.
const (
	viaPause    = 25 * time.Millisecond
	directPause = 75 * time.Millisecond
)

// asker makes round trips to one address, on one connection.
type asker struct {
	addr  string
	probe Probe
	conn  net.Conn // nil before the first trip
	reply [4 << 10]byte
}

// askers has the addresses to probe, through the link and around it.
type askers struct {
	via, direct string
	probe       Probe
}

// trip makes one round trip. One read must return the whole reply, which is
// short. If there is no connection, trip makes one that closes when ctx ends,
// and sends one extra request that is not counted.
func (a *asker) trip(ctx context.Context) (time.Duration, error) {
	if a.conn == nil {
		conn, err := (&net.Dialer{Timeout: tripTimeout}).DialContext(ctx, "tcp", a.addr)
		if err != nil {
			return 0, err
		}
		context.AfterFunc(ctx, func() { _ = conn.Close() })
		a.conn = conn
		if len(a.probe.Greeting) > 0 {
			if _, err := a.ask(a.probe.Greeting); err != nil {
				return 0, err
			}
		}
		if _, err := a.ask(a.probe.Question); err != nil {
			return 0, err
		}
	}
	return a.ask(a.probe.Question)
}

func (a *asker) ask(question []byte) (_ time.Duration, err error) {
	defer func() {
		if err != nil {
			_ = a.conn.Close()
			a.conn = nil
			err = fmt.Errorf("a round trip to %s: %w", a.addr, err)
		}
	}()
	began := time.Now()
	if err := a.conn.SetDeadline(began.Add(tripTimeout)); err != nil {
		return 0, err
	}
	began = time.Now()
	if _, err := a.conn.Write(question); err != nil {
		return 0, err
	}
	if _, err := a.conn.Read(a.reply[:]); err != nil {
		return 0, err
	}
	return time.Since(began), nil
}

// watch measures round trips until it is stopped.
type watch struct {
	cancel      context.CancelFunc
	running     sync.WaitGroup
	via, direct reservoir
	failed      atomic.Int64
}

func newWatch(ctx context.Context, a askers) *watch {
	w := &watch{}
	ctx, w.cancel = context.WithCancel(ctx)
	w.running.Go(func() { w.ask(ctx, &asker{addr: a.via, probe: a.probe}, &w.via, viaPause) })
	w.running.Go(func() { w.ask(ctx, &asker{addr: a.direct, probe: a.probe}, &w.direct, directPause) })
	return w
}

func (w *watch) ask(ctx context.Context, a *asker, seen *reservoir, pause time.Duration) {
	for {
		d, err := a.trip(ctx)
		if err == nil {
			// The first trip woke up everything on the way, as real traffic
			// does.
			d, err = a.trip(ctx)
		}
		switch {
		case ctx.Err() != nil:
			return
		case err != nil:
			w.failed.Add(1)
		default:
			seen.add(d)
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause/2 + rand.N(pause)):
		}
	}
}

func (w *watch) stop() Trips {
	w.cancel()
	w.running.Wait()
	return Trips{Via: w.via.quantiles(), Direct: w.direct.quantiles(), Failed: w.failed.Load()}
}
