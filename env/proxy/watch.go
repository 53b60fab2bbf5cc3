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

// probeTimeout limits the wait for a reply.
const probeTimeout = 5 * time.Second

// The pauses between two round trips of a watch vary from half to one and a
// half of these times, so that the trips do not coincide with other periodic
// work. Fewer trips go around the link, because we need only their median.
const (
	proxiedInterval = 25 * time.Millisecond
	directInterval  = 75 * time.Millisecond
)

// prober makes round trips to one address, on one connection.
type prober struct {
	addr  string
	probe Probe
	conn  net.Conn // nil before the first trip
	reply [4 << 10]byte
}

// probeTargets has the addresses to probe, through the link and around it.
type probeTargets struct {
	proxied, direct string
	probe           Probe
}

// roundTrip makes one round trip. One read must return the whole reply, which is
// short. If there is no connection, trip makes one that closes when ctx ends,
// and sends one extra request that is not counted.
func (a *prober) roundTrip(ctx context.Context) (time.Duration, error) {
	if a.conn == nil {
		conn, err := (&net.Dialer{Timeout: probeTimeout}).DialContext(ctx, "tcp", a.addr)
		if err != nil {
			return 0, err
		}
		context.AfterFunc(ctx, func() { _ = conn.Close() })
		a.conn = conn
		if len(a.probe.Handshake) > 0 {
			if _, err := a.send(a.probe.Handshake); err != nil {
				return 0, err
			}
		}
		if _, err := a.send(a.probe.Request); err != nil {
			return 0, err
		}
	}
	return a.send(a.probe.Request)
}

func (a *prober) send(payload []byte) (_ time.Duration, err error) {
	defer func() {
		if err != nil {
			_ = a.conn.Close()
			a.conn = nil
			err = fmt.Errorf("a round trip to %s: %w", a.addr, err)
		}
	}()
	start := time.Now()
	if err := a.conn.SetDeadline(start.Add(probeTimeout)); err != nil {
		return 0, err
	}
	start = time.Now()
	if _, err := a.conn.Write(payload); err != nil {
		return 0, err
	}
	if _, err := a.conn.Read(a.reply[:]); err != nil {
		return 0, err
	}
	return time.Since(start), nil
}

// watch measures round trips until it is stopped.
type watch struct {
	cancel          context.CancelFunc
	wg              sync.WaitGroup
	proxied, direct reservoir
	failed          atomic.Int64
}

func newWatch(ctx context.Context, a probeTargets) *watch {
	w := &watch{}
	ctx, w.cancel = context.WithCancel(ctx)
	w.wg.Go(func() { w.sample(ctx, &prober{addr: a.proxied, probe: a.probe}, &w.proxied, proxiedInterval) })
	w.wg.Go(func() { w.sample(ctx, &prober{addr: a.direct, probe: a.probe}, &w.direct, directInterval) })
	return w
}

func (w *watch) sample(ctx context.Context, a *prober, seen *reservoir, pause time.Duration) {
	for {
		d, err := a.roundTrip(ctx)
		if err == nil {
			// The first trip woke up everything on the way, as real traffic
			// does.
			d, err = a.roundTrip(ctx)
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

func (w *watch) stop() RTTStats {
	w.cancel()
	w.wg.Wait()
	return RTTStats{Proxied: w.proxied.quantiles(), Direct: w.direct.quantiles(), Failed: w.failed.Load()}
}
