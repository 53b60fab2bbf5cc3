// Package doctor measures the load driver's own overhead and timing accuracy on this
// machine.
//
// Short probes of the driver are interleaved with a baseline of blocking system calls on
// one thread, on the same CPUs and at the same rate. A fixed-delay server checks
// linearity: the driver's overhead must not depend on the server's latency.
package doctor

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"lockcost/env"
	"lockcost/results"
)

// baseRate is the operations per second of every probe except peak throughput.
const baseRate = 1000

// Options configure Run.
type Options struct {
	// Redis is the server for the round-trip probes, which are skipped if it is zero. It must
	// not require a password or TLS.
	Redis env.Redis
	// CPUs are the servers' CPUs, where the fixed-delay server runs.
	CPUs []int
	// Full takes more samples, tests more delays, and saturates Redis to measure peak
	// throughput. It takes about 80 seconds instead of 15.
	Full bool
	// Progress is called before each probe.
	Progress func(done, total int)
}

// profile sets the sample sizes.
type profile struct {
	rounds       int
	lagSamples   int           // timer and pacer wake-ups per round
	roundTrips   int           // per command and round
	timePerDelay time.Duration // per round
	delays       []time.Duration
}

var (
	shortProfile = profile{
		rounds: 4, lagSamples: 1000, roundTrips: 200, timePerDelay: 120 * time.Millisecond,
		delays: []time.Duration{0, 100 * us, 300 * us, 500 * us, 800 * us, 1500 * us, 3000 * us},
	}
	fullProfile = profile{
		rounds: 8, lagSamples: 1000, roundTrips: 500, timePerDelay: 250 * time.Millisecond,
		delays: []time.Duration{0, 50 * us, 100 * us, 150 * us, 200 * us, 300 * us, 500 * us, 800 * us, 1200 * us, 1600 * us,
			2000 * us, 2500 * us, 3000 * us},
	}
)

const us = time.Microsecond

// Run calibrates the driver. It must not run concurrently with a measurement.
func Run(ctx context.Context, o Options) (results.Doctor, error) {
	s, err := newSuite(ctx, o)
	if err != nil {
		return results.Doctor{}, fmt.Errorf("calibrating the driver: %w", err)
	}
	defer s.close()
	if err := cmp.Or(s.run(ctx), s.delayServer.stop(ctx)); err != nil {
		return results.Doctor{}, fmt.Errorf("calibrating the driver: %w", err)
	}
	return s.report(), nil
}

// run runs the probes, in a new random order each round.
func (s *suite) run(ctx context.Context) error {
	probes := s.probes()
	total := s.rounds * len(probes)
	if s.Full {
		total += throughputRounds
	}
	done := 0
	for range s.rounds {
		for _, i := range rand.Perm(len(probes)) {
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			s.Progress(done, total)
			err := probes[i].run(ctx)
			if err != nil && ctx.Err() == nil { // retry once: a VM can stall for a second
				err = probes[i].run(ctx)
			}
			if err != nil {
				return fmt.Errorf("%s: %w", probes[i].name, err)
			}
			done++
		}
	}
	if !s.Full || s.client == nil {
		return nil
	}
	for range throughputRounds {
		s.Progress(done, total)
		if err := cmp.Or(s.driverThroughput(ctx), s.redisBenchmark(ctx)); err != nil {
			return fmt.Errorf("throughput: %w", err)
		}
		done++
	}
	return nil
}
