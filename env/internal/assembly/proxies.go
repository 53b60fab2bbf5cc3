package assembly

import (
	"context"
	"fmt"
	"net/netip"
	"time"

	"lockcost/env"
	"lockcost/env/child"
	"lockcost/env/proxy"
)

// redisProbe measures the RTT to Redis, which replies to PING even before AUTH.
var redisProbe = proxy.Probe{Request: []byte("PING\r\n")}

// proxyGroup is a set of proxies that share one lazily started process.
type proxyGroup struct {
	stack   *stack
	name    string // for error messages
	targets []string
	probe   proxy.Probe // the first target's
	cpus    []int
	sources map[int]netip.Addr // see proxy.Options

	process  *proxy.Process // nil before the first start
	rtt      time.Duration  // 0: not in use
	overhead time.Duration  // as in env.RTT
}

func (l *proxyGroup) add(srv *server) {
	if len(l.targets) == 0 {
		l.probe = redisProbe
		if service := srv.node().Service; service != nil {
			l.probe = proxy.Probe{Handshake: service.Handshake, Request: service.Ping}
		}
	}
	l.targets = append(l.targets, srv.Addr)
}

// set calibrates the proxies to rtt. An rtt of 0, or an error, disables them.
func (l *proxyGroup) set(ctx context.Context, rtt, jitter time.Duration) error {
	l.rtt = 0
	if rtt == 0 {
		return nil
	}
	if err := l.start(ctx); err != nil {
		return err
	}
	c, err := l.process.Calibrate(ctx, rtt, jitter)
	if err != nil {
		return fmt.Errorf("for %s: %w", l.name, err)
	}
	l.rtt = rtt
	l.overhead = c.Overhead
	return nil
}

// start is idempotent while the process runs.
func (l *proxyGroup) start(ctx context.Context) error {
	if l.process != nil && l.running() {
		return nil
	}
	p, err := proxy.Start(ctx, proxy.Options{Targets: l.targets, CPUs: l.cpus, Probe: l.probe, Sources: l.sources})
	if err != nil {
		return fmt.Errorf("for %s: %w", l.name, err)
	}
	if err := l.stack.addProxy(p); err != nil {
		return err
	}
	l.process = p
	return nil
}

func (l *proxyGroup) running() bool { return !child.Wait(l.process.Done(), 0) }

// checkRunning fails if the proxies are in use but their process has exited.
func (l *proxyGroup) checkRunning() error {
	if l.rtt > 0 && !l.running() {
		return fmt.Errorf("the proxy for %s (PID %d) has exited", l.name, l.process.PID())
	}
	return nil
}

// watch starts measuring the RTT, if the proxies are in use.
func (l *proxyGroup) watch(ctx context.Context) (stop func(context.Context) (env.RTT, error), err error) {
	if l.rtt == 0 {
		return func(context.Context) (env.RTT, error) { return env.RTT{}, nil }, nil
	}
	stopWatch, err := l.process.Watch(ctx)
	if err != nil {
		return nil, fmt.Errorf("for %s: %w", l.name, err)
	}
	return func(ctx context.Context) (env.RTT, error) {
		samples, err := stopWatch(ctx)
		if err != nil {
			return env.RTT{}, fmt.Errorf("for %s: %w", l.name, err)
		}
		proxied, direct := samples.Proxied, samples.Direct.P50
		return env.RTT{
			Requested: l.rtt, P50: proxied.P50 - direct, P90: proxied.P90 - direct, P99: proxied.P99 - direct,
			Direct: direct, Overhead: l.overhead, Probes: proxied.Count, Failed: samples.Failed,
		}, nil
	}, nil
}
