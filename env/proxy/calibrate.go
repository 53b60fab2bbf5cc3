package proxy

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"lockcost/env/timer"

	"golang.org/x/sync/errgroup"
)

const (
	maxCalibrationRounds = 4
	calibrationTolerance = 15 * time.Microsecond // no further round

	roundTrips = 160                    // in a round, unless they take too long
	roundTime  = 500 * time.Millisecond // for a round, or for one trip on each connection
	// Long trips run on several connections at once: one more for each
	// probeSpacing of the round trip.
	probeSpacing   = time.Millisecond
	maxConnections = 16

	// There is a pause between two trips, as between real requests, because an
	// idle CPU takes longer to answer.
	probeInterval = 200 * time.Microsecond
	probeJitter   = 400 * time.Microsecond
)

// calibrate finds and sets the delay with which a round trip through the first
// link takes rtt longer than one around it.
func (h *controller) calibrate(ctx context.Context, rtt time.Duration) (Calibration, error) {
	c := Calibration{RTT: rtt}
	h.relay.SetDelay(0, 0)
	var err error
	if c.Overhead, err = h.measure(ctx, 0); err != nil {
		return c, err
	}
	if rtt < c.Overhead {
		return c, h.tooShort(rtt, c.Overhead)
	}
	minimum, err := h.converge(ctx, &c)
	if err != nil {
		return c, err
	}
	if rtt < minimum {
		return c, h.tooShort(rtt, minimum)
	}
	h.relay.SetDelay(c.OneWay, 0)
	return c, nil
}

// converge tries several delays, each corrected by the result of the previous
// one, and keeps the best in c. It returns the shortest possible round trip:
// what a trip takes beyond its two delays. That is more than without any delay,
// because then the link does not wait for a timer.
func (h *controller) converge(ctx context.Context, c *Calibration) (minimum time.Duration, err error) {
	oneWay := (c.RTT - c.Overhead) / 2
	for round := range maxCalibrationRounds {
		h.relay.SetDelay(oneWay, 0)
		seen, err := h.measure(ctx, c.RTT)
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
		// A delay below 0 may be due to noise, so try the same one again.
		if next := oneWay + (c.RTT-seen)/2; next > 0 {
			oneWay = next
		}
	}
	return minimum, nil
}

func (h *controller) tooShort(rtt, minimum time.Duration) error {
	return fmt.Errorf("a round trip of %v is less than the %v that the link to %s takes by itself: ask for no less than that, or for 0, which goes without a link",
		rtt, minimum.Round(time.Microsecond), h.targets.direct)
}

// measure returns how much longer a round trip of about rtt takes through the
// first link than around it (medians).
func (h *controller) measure(ctx context.Context, rtt time.Duration) (time.Duration, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // closes the connections
	connections := min(max(rtt/probeSpacing, 1), maxConnections)
	trips := roundTrips / connections
	if rtt > 0 {
		trips = max(min(trips, roundTime/rtt), 1)
	}
	var proxied, direct reservoir
	g, ctx := errgroup.WithContext(ctx)
	for i := range connections {
		g.Go(func() error {
			p := proberPair{
				proxied: prober{addr: h.targets.proxied, probe: h.targets.probe},
				direct:  prober{addr: h.targets.direct, probe: h.targets.probe},
			}
			return p.run(ctx, int(trips), rtt*i/connections, &proxied, &direct)
		})
	}
	err := g.Wait()
	return proxied.quantiles().P50 - direct.quantiles().P50, err
}

// proberPair asks through the link and directly, in turn.
type proberPair struct{ proxied, direct prober }

func (p *proberPair) run(ctx context.Context, trips int, begin time.Duration, proxied, direct *reservoir) error {
	clock := timer.NewClock()
	pause, err := timer.New(clock)
	if err != nil {
		return err
	}
	defer pause.Close()
	if err := pause.Wait(clock.Now() + begin); err != nil {
		return err
	}
	for range trips {
		for _, turn := range []struct {
			*prober
			seen *reservoir
		}{{&p.proxied, proxied}, {&p.direct, direct}} {
			if err := pause.Wait(clock.Now() + probeInterval + rand.N(probeJitter)); err != nil {
				return err
			}
			d, err := turn.roundTrip(ctx)
			if err != nil {
				return err
			}
			turn.seen.add(d)
		}
	}
	return nil
}
