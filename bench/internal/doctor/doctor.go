// Package doctor tests how well the driver measures on this machine, so that
// its own part in a result is known.
//
// It measures two things in turns of a second or less, on the same CPUs and at
// the same rate: what the kernel can do with blocking system calls on one
// thread, and what the driver achieves. A server that answers after an exact
// time shows whether the driver adds the same to fast answers as to slow ones.
package doctor

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"lockcost/env"
	"lockcost/results"
)

// baseRate is the rate of everything except the throughput, per second.
const baseRate = 1000

// Options say what to examine.
type Options struct {
	// Redis is the server for round trips, without a password or TLS. They are
	// left out if it is zero.
	Redis env.Redis
	// CPUs are the servers' CPUs. The exact-delay server runs there.
	CPUs []int
	// Full takes more samples, tests more delays, and measures the throughput.
	// It takes some 80 seconds instead of 15, and drives Redis at full speed.
	Full bool
	// Progress is called with the progress.
	Progress func(done, total int)
}

// profile says how much to measure.
type profile struct {
	rounds       int
	lagSamples   int           // timers in each round, and also slots
	roundTrips   int           // round trips of each kind in each round
	timePerDelay time.Duration // time at each delay in each round
	delays       []time.Duration
}

var (
	shortProfile = profile{
		rounds: 4, lagSamples: 1000, roundTrips: 200, timePerDelay: 120 * time.Millisecond,
		delays: []time.Duration{0, 100 * us, 300 * us, 500 * us, 800 * us, 1500 * us, 3000 * us},
	}
	fullProfile = profile{
		rounds: 8, lagSamples: 1000, roundTrips: 500, timePerDelay: 250 * time.Millisecond,
		delays: []time.Duration{0, 50 * us, 100 * us, 150 * us, 200 * us, 300 * us, 500 * us, 800 * us, 1200 * us, 1600 * us, 2000 * us, 2500 * us, 3000 * us},
	}
)

const us = time.Microsecond

// Run tests the driver. Call it before runs, not during them.
func Run(ctx context.Context, o Options) (results.Doctor, error) {
	e, err := newSuite(ctx, o)
	if err != nil {
		return results.Doctor{}, fmt.Errorf("examining the instrument: %w", err)
	}
	defer e.close()
	if err := e.run(ctx); err != nil {
		return results.Doctor{}, fmt.Errorf("examining the instrument: %w", err)
	}
	if err := e.delayServer.stop(ctx); err != nil {
		return results.Doctor{}, fmt.Errorf("examining the instrument: %w", err)
	}
	return e.report(), nil
}

// run makes the rounds, each in random order.
func (e *suite) run(ctx context.Context) error {
	probes := e.probes()
	total := e.rounds * len(probes)
	if e.Full {
		total += ceilingRounds
	}
	done := 0
	for range e.rounds {
		for _, i := range rand.Perm(len(probes)) {
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			e.Progress(done, total)
			err := probes[i].run(ctx)
			if err != nil && ctx.Err() == nil { // try again, since a machine may stand still for a second
				err = probes[i].run(ctx)
			}
			if err != nil {
				return fmt.Errorf("%s: %w", probes[i].name, err)
			}
			done++
		}
	}
	if !e.Full || e.client == nil {
		return nil
	}
	for range ceilingRounds {
		e.Progress(done, total)
		if err := e.ceiling(ctx); err != nil {
			return fmt.Errorf("throughput: %w", err)
		}
		done++
	}
	return nil
}
