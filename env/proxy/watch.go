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

const probeTimeout = 5 * time.Second

// Mean probe intervals. They are jittered by ±50 % to avoid aliasing with periodic work.
// Direct probes are rarer because only their median is needed.
const (
	proxiedInterval = 25 * time.Millisecond
	directInterval  = 75 * time.Millisecond
)

// prober measures the RTT to one address over one connection.
type prober struct {
	addr  string
	probe Probe
	conn  net.Conn // dialed lazily
	reply [4 << 10]byte
}

// probeTargets are the two addresses of the probed server.
type probeTargets struct {
	proxied, direct string
	probe           Probe
}

// roundTrip times one request, whose reply must fit in one read. A new connection is
// warmed up first, and closes when ctx is done.
func (p *prober) roundTrip(ctx context.Context) (time.Duration, error) {
	if p.conn == nil {
		conn, err := (&net.Dialer{Timeout: probeTimeout}).DialContext(ctx, "tcp", p.addr)
		if err != nil {
			return 0, err
		}
		context.AfterFunc(ctx, func() { _ = conn.Close() })
		p.conn = conn
		if len(p.probe.Handshake) > 0 {
			if _, err := p.send(p.probe.Handshake); err != nil {
				return 0, err
			}
		}
		if _, err := p.send(p.probe.Request); err != nil {
			return 0, err
		}
	}
	return p.send(p.probe.Request)
}

func (p *prober) send(payload []byte) (_ time.Duration, err error) {
	defer func() {
		if err != nil {
			_ = p.conn.Close()
			p.conn = nil
			err = fmt.Errorf("probing %s: %w", p.addr, err)
		}
	}()
	start := time.Now()
	if err := p.conn.SetDeadline(start.Add(probeTimeout)); err != nil {
		return 0, err
	}
	start = time.Now()
	if _, err := p.conn.Write(payload); err != nil {
		return 0, err
	}
	if _, err := p.conn.Read(p.reply[:]); err != nil {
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

func newWatch(ctx context.Context, p probeTargets) *watch {
	w := &watch{}
	ctx, w.cancel = context.WithCancel(ctx)
	w.wg.Go(func() { w.sample(ctx, &prober{addr: p.proxied, probe: p.probe}, &w.proxied, proxiedInterval) })
	w.wg.Go(func() { w.sample(ctx, &prober{addr: p.direct, probe: p.probe}, &w.direct, directInterval) })
	return w
}

func (w *watch) sample(ctx context.Context, p *prober, seen *reservoir, pause time.Duration) {
	for {
		d, err := p.roundTrip(ctx)
		if err == nil {
			// Discard the first probe: it wakes up idle CPUs, as real traffic would have.
			d, err = p.roundTrip(ctx)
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
