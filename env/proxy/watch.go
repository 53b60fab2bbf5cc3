package proxy

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"net"
	"slices"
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

	samples []time.Duration
	failed  int64
}

// probeTargets are the two addresses of the probed server.
type probeTargets struct {
	proxied, direct string
	probe           Probe
}

func (t probeTargets) probers() (proxied, direct *prober) {
	return &prober{addr: t.proxied, probe: t.probe}, &prober{addr: t.direct, probe: t.probe}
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

func (p *prober) send(payload []byte) (time.Duration, error) {
	_ = p.conn.SetDeadline(time.Now().Add(probeTimeout)) // fails only if the write will too
	start := time.Now()
	_, err := p.conn.Write(payload)
	if err == nil {
		_, err = p.conn.Read(p.reply[:])
	}
	if err != nil {
		_ = p.conn.Close()
		p.conn = nil
		return 0, fmt.Errorf("probing %s: %w", p.addr, err)
	}
	return time.Since(start), nil
}

// watch measures round trips until stop is called or ctx is done.
func watch(ctx context.Context, t probeTargets) (stop func() env.RTT) {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	proxied, direct := t.probers()
	wg.Go(func() { proxied.sample(ctx, proxiedInterval) })
	wg.Go(func() { direct.sample(ctx, directInterval) })
	return func() env.RTT {
		cancel()
		wg.Wait()
		base := quantile(direct.samples, 0.5)
		added := func(q float64) time.Duration { return quantile(proxied.samples, q) - base }
		return env.RTT{
			P50: added(0.5), P90: added(0.9), P99: added(0.99),
			Direct: base, Probes: int64(len(proxied.samples)), Failed: proxied.failed + direct.failed,
		}
	}
}

func (p *prober) sample(ctx context.Context, pause time.Duration) {
	for ctx.Err() == nil {
		d, err := p.roundTrip(ctx)
		if err == nil {
			// Discard the first probe: it wakes up idle CPUs, as real traffic would have.
			d, err = p.roundTrip(ctx)
		}
		switch {
		case ctx.Err() != nil:
		case err != nil:
			p.failed++
		default:
			p.samples = append(p.samples, d)
		}
		select {
		case <-ctx.Done():
		case <-time.After(pause/2 + rand.N(pause)):
		}
	}
}

// quantile returns the nearest-rank quantile of samples, or 0 if there are none.
func quantile(samples []time.Duration, q float64) time.Duration {
	if len(samples) == 0 {
		return 0
	}
	slices.Sort(samples)
	return samples[int(math.Ceil(q*float64(len(samples))))-1]
}
