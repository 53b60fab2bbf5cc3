package proxy

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"time"

	"lockcost/env"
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

// watch measures round trips until stop is called or ctx is done.
func watch(ctx context.Context, t probeTargets) (stop func() env.RTT) {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	var proxied, direct reservoir
	var failed [2]int64
	wg.Go(func() { failed[0] = sample(ctx, &prober{addr: t.proxied, probe: t.probe}, &proxied, proxiedInterval) })
	wg.Go(func() { failed[1] = sample(ctx, &prober{addr: t.direct, probe: t.probe}, &direct, directInterval) })
	return func() env.RTT {
		cancel()
		wg.Wait()
		q, base := proxied.quantiles(), direct.quantiles().P50
		return env.RTT{
			P50: q.P50 - base, P90: q.P90 - base, P99: q.P99 - base,
			Direct: base, Probes: q.Count, Failed: failed[0] + failed[1],
		}
	}
}

func sample(ctx context.Context, p *prober, seen *reservoir, pause time.Duration) (failed int64) {
	for {
		d, err := p.roundTrip(ctx)
		if err == nil {
			// Discard the first probe: it wakes up idle CPUs, as real traffic would have.
			d, err = p.roundTrip(ctx)
		}
		switch {
		case ctx.Err() != nil:
			return failed
		case err != nil:
			failed++
		default:
			seen.add(d)
		}
		select {
		case <-ctx.Done():
			return failed
		case <-time.After(pause/2 + rand.N(pause)):
		}
	}
}
