package proxy

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"lockcost/env"
	"lockcost/env/timer"

	"golang.org/x/sync/errgroup"
)

const (
	maxCalibrationRounds = 4
	calibrationTolerance = 15 * time.Microsecond

	roundTrips = 160                    // per round, capped by roundTime
	roundTime  = 500 * time.Millisecond // exceeded only so that each connection is probed once
	// Long RTTs are probed concurrently, with one connection per probeSpacing.
	probeSpacing   = time.Millisecond
	maxConnections = 16

	// Probes are spaced like real requests, because an idle CPU responds more slowly.
	probeInterval = 200 * time.Microsecond
	probeJitter   = 400 * time.Microsecond
)

// controller executes the commands of a Process.
type controller struct {
	relay     *relay
	targets   probeTargets
	stopWatch func() env.RTT // stops the latest watch
}

// calibrate finds and applies the one-way delay that adds rtt to the median round trip to
// the first target.
func (ctl *controller) calibrate(ctx context.Context, rtt time.Duration) (Calibration, error) {
	c := Calibration{RTT: rtt}
	ctl.relay.SetDelay(0)
	var err error
	if c.Overhead, err = ctl.measure(ctx, 0); err != nil {
		return c, err
	}
	if rtt < c.Overhead {
		return c, ctl.tooShort(rtt, c.Overhead)
	}
	minimum, err := ctl.converge(ctx, &c)
	if err != nil {
		return c, err
	}
	if rtt < minimum {
		return c, ctl.tooShort(rtt, minimum)
	}
	ctl.relay.SetDelay(c.OneWay)
	return c, nil
}

// converge iteratively corrects the delay and stores the best one in c. It returns the
// minimum achievable RTT: the proxy's overhead including its timer wake-ups, which
// c.Overhead does not contain.
func (ctl *controller) converge(ctx context.Context, c *Calibration) (minimum time.Duration, err error) {
	oneWay := (c.RTT - c.Overhead) / 2
	for round := range maxCalibrationRounds {
		ctl.relay.SetDelay(oneWay)
		seen, err := ctl.measure(ctx, c.RTT)
		if err != nil {
			return 0, err
		}
		if overhead := seen - 2*oneWay; round == 0 || overhead < minimum {
			minimum = overhead
		}
		if round == 0 || (seen-c.RTT).Abs() < c.deviation() {
			c.OneWay, c.Measured = oneWay, seen
		}
		if c.deviation() <= calibrationTolerance {
			break
		}
		// A correction to a delay of zero or less may be due to noise, so in that case measure the current delay
		// again.
		if next := oneWay + (c.RTT-seen)/2; next > 0 {
			oneWay = next
		}
	}
	return minimum, nil
}

func (ctl *controller) tooShort(rtt, minimum time.Duration) error {
	return fmt.Errorf("RTT %v is below the %v overhead of the proxy to %s: use at least that, or 0 for no proxy",
		rtt, minimum.Round(time.Microsecond), ctl.targets.direct)
}

// measure returns the median RTT through the proxy minus the median direct RTT. rtt is the expected result, from
// which the numbers of connections and probes are chosen.
func (ctl *controller) measure(ctx context.Context, rtt time.Duration) (time.Duration, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // closes the connections
	connections := min(max(rtt/probeSpacing, 1), maxConnections)
	trips := roundTrips / connections
	if rtt > 0 {
		trips = max(min(trips, roundTime/rtt), 1)
	}
	var mu sync.Mutex
	var proxied, direct []time.Duration
	g, ctx := errgroup.WithContext(ctx)
	for i := range connections {
		g.Go(func() error {
			p, d := ctl.targets.probers()
			err := alternate(ctx, int(trips), rtt*i/connections, p, d)
			mu.Lock()
			defer mu.Unlock()
			proxied, direct = append(proxied, p.samples...), append(direct, d.samples...)
			return err
		})
	}
	err := g.Wait()
	return quantile(proxied, 0.5) - quantile(direct, 0.5), err
}

// alternate waits for offset, then takes n samples with each prober in turn.
func alternate(ctx context.Context, n int, offset time.Duration, probers ...*prober) error {
	clock := timer.NewClock().Shift(offset)
	pause, err := timer.New(clock)
	if err != nil {
		return err
	}
	defer pause.Close()
	for _, p := range slices.Repeat(probers, n) {
		if err := pause.Wait(max(clock.Now(), 0) + probeInterval + rand.N(probeJitter)); err != nil {
			return err
		}
		rtt, err := p.roundTrip(ctx)
		if err != nil {
			return err
		}
		p.samples = append(p.samples, rtt)
	}
	return nil
}

// Calibration is the one-way delay that produces a requested RTT.
type Calibration struct {
	RTT      time.Duration // requested
	OneWay   time.Duration
	Overhead time.Duration // RTT added by the proxy with no delay
	Measured time.Duration // median RTT added with OneWay
}

func (c Calibration) deviation() time.Duration { return (c.Measured - c.RTT).Abs() }
