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

// pace is the rate of everything except the throughput, per second.
const pace = 1000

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
	// Watch is called with the progress.
	Watch func(done, total int)
}

// extent says how much to measure.
type extent struct {
	rounds int
	lag    int           // timers in each round, and also slots
	trips  int           // round trips of each kind in each round
	linear time.Duration // time at each delay in each round
	delays []time.Duration
}

var (
	short = extent{
		rounds: 4, lag: 1000, trips: 200, linear: 120 * time.Millisecond,
		delays: []time.Duration{0, 100 * us, 300 * us, 500 * us, 800 * us, 1500 * us, 3000 * us},
	}
	full = extent{
		rounds: 8, lag: 1000, trips: 500, linear: 250 * time.Millisecond,
		delays: []time.Duration{0, 50 * us, 100 * us, 150 * us, 200 * us, 300 * us, 500 * us, 800 * us, 1200 * us, 1600 * us, 2000 * us, 2500 * us, 3000 * us},
	}
)

const us = time.Microsecond

// Examine tests the driver. Call it before runs, not during them.
func Examine(ctx context.Context, o Options) (results.Doctor, error) {
	e, err := newExamination(ctx, o)
	if err != nil {
		return results.Doctor{}, fmt.Errorf("examining the instrument: %w", err)
	}
	defer e.close()
	if err := e.run(ctx); err != nil {
		return results.Doctor{}, fmt.Errorf("examining the instrument: %w", err)
	}
	if err := e.exact.stop(ctx); err != nil {
		return results.Doctor{}, fmt.Errorf("examining the instrument: %w", err)
	}
	return e.findings(), nil
}

// run makes the rounds, each in random order.
func (e *examination) run(ctx context.Context) error {
	turns := e.turns()
	total := e.rounds * len(turns)
	if e.Full {
		total += ceilingRounds
	}
	done := 0
	for range e.rounds {
		for _, i := range rand.Perm(len(turns)) {
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			e.Watch(done, total)
			err := turns[i].run(ctx)
			if err != nil && ctx.Err() == nil { // try again, since a machine may stand still for a second
				err = turns[i].run(ctx)
			}
			if err != nil {
				return fmt.Errorf("%s: %w", turns[i].name, err)
			}
			done++
		}
	}
	if !e.Full || e.client == nil {
		return nil
	}
	for range ceilingRounds {
		e.Watch(done, total)
		if err := e.ceiling(ctx); err != nil {
			return fmt.Errorf("throughput: %w", err)
		}
		done++
	}
	return nil
}
