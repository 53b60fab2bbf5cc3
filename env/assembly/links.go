package assembly

import (
	"context"
	"fmt"
	"time"

	"lockcost/env"
	"lockcost/env/proxy"
)

// redisProbe measures round trips to Redis. Redis always answers a PING, sometimes
// with an error.
var redisProbe = proxy.Probe{Question: []byte("PING\r\n")}

// links share one process, which starts when it is first needed.
type links struct {
	stack   *stack
	name    string // who they are for
	targets []string
	probe   proxy.Probe // the first target's
	cpus    []int

	process     *proxy.Process // nil before the first start
	asked       time.Duration  // 0: not in use
	calibration proxy.Calibration
}

func (l *links) add(v *server) {
	if len(l.targets) == 0 {
		l.probe = redisProbe
		if service := v.node().Service; service != nil {
			l.probe = proxy.Probe{Greeting: service.Greeting, Question: service.Question}
		}
	}
	l.targets = append(l.targets, v.Addr)
}

// set calibrates the links to a round trip. With 0, and after an error, the
// links are not used.
func (l *links) set(ctx context.Context, rtt, jitter time.Duration) error {
	l.asked = 0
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
	l.asked, l.calibration = rtt, c
	return nil
}

// start starts the links' process unless it is running.
func (l *links) start(ctx context.Context) error {
	if l.process != nil && l.running() {
		return nil
	}
	p, err := proxy.Start(ctx, proxy.Options{Targets: l.targets, CPUs: l.cpus, Probe: l.probe})
	if err != nil {
		return fmt.Errorf("for %s: %w", l.name, err)
	}
	if err := l.stack.addLinks(p); err != nil {
		return err
	}
	l.process = p
	return nil
}

func (l *links) running() bool {
	select {
	case <-l.process.Ended():
		return false
	default:
		return true
	}
}

// alive checks that the links are running, if they are in use.
func (l *links) alive() error {
	if l.asked > 0 && !l.running() {
		return fmt.Errorf("the links for %s, process %d, have ended: set the distance again", l.name, l.process.PID())
	}
	return nil
}

// watch starts to measure round trips, if the links are in use.
func (l *links) watch(ctx context.Context) (stop func(context.Context) (env.Trip, error), err error) {
	if l.asked == 0 {
		return func(context.Context) (env.Trip, error) { return env.Trip{}, nil }, nil
	}
	end, err := l.process.Watch(ctx)
	if err != nil {
		return nil, fmt.Errorf("for %s: %w", l.name, err)
	}
	return func(ctx context.Context) (env.Trip, error) {
		seen, err := end(ctx)
		if err != nil {
			return env.Trip{}, fmt.Errorf("for %s: %w", l.name, err)
		}
		return l.trip(seen), nil
	}, nil
}

func (l *links) trip(seen proxy.Trips) env.Trip {
	direct := seen.Direct.P50
	return env.Trip{
		Asked: l.asked,
		P50:   seen.Via.P50 - direct, P90: seen.Via.P90 - direct, P99: seen.Via.P99 - direct,
		Direct: direct, Overhead: l.calibration.Overhead,
		Out: l.delay(seen.Out), Back: l.delay(seen.Back),
		Probes: seen.Via.Count, Failed: seen.Failed,
	}
}

func (l *links) delay(given proxy.Quantiles) env.Delay {
	return env.Delay{Set: l.calibration.OneWay, P50: given.P50, P99: given.P99, Max: given.Max, Chunks: given.Count}
}
