package traffic

import (
	"context"
	"math"
	"sync"
	"time"

	"lockcost/bench/load"
	"lockcost/bench/safety/history"
	"lockcost/env/poll"
	"lockcost/results/safety"
)

// Imitation is a load that imitates the traffic of a user's service. Unlike a Schedule, it does not time its
// requests so that they expose a lost lock.
type Imitation struct{ safety.Traffic }

// Orders returns how many orders the load can use.
func (s *Imitation) Orders() int64 { return int64(s.RatePerS*maxServiceDuration.Seconds()) + 2 }

// maxServiceDuration is how long an Imitation can run. It is long enough for a failover with a
// down-after of a minute.
const maxServiceDuration = 2 * time.Minute

// among selects the given share of all orders, and reports whether the n-th order is one of them. step must be
// irrational. Its multiples then spread the selected orders evenly, and selections with different steps are
// independent of each other.
func among(n int64, share, step float64) bool { return math.Mod(float64(n)*step, 1) < share }

// Duplicated reports whether the n-th order is requested twice.
func (s *Imitation) Duplicated(n int64) bool { return among(n, s.DuplicateRatio, math.Sqrt2) }

// StartService starts new orders until stop is called. stop waits for their duplicates and
// retries too, and returns how many orders could not start in time.
func (t *Traffic) StartService(ctx context.Context, s *Imitation) (stop func() (expired int64, err error)) {
	plan := load.Plan{
		Rate: s.RatePerS, Duration: maxServiceDuration, Workers: 64, Timeout: time.Second,
		Sleep: true, NoStallDetection: true,
	}
	var orders sync.WaitGroup
	stopLoad := start(ctx, plan, func(_ context.Context, o *load.Op) error {
		n := o.Slot
		orders.Go(func() { t.serve(ctx, s, n) })
		return nil
	})
	return func() (int64, error) {
		defer orders.Wait()
		return stopLoad()
	}
}

// serve sends all requests for the n-th order. A repeated request goes to the other client.
func (t *Traffic) serve(ctx context.Context, s *Imitation, n int64) {
	latency := time.Duration(s.HoldNS)
	if among(n, s.SlowRatio, math.Phi) {
		latency = time.Duration(s.SlowHoldNS)
	}
	unfinished, succeed := context.WithCancel(ctx)
	defer succeed()
	var requests sync.WaitGroup
	defer requests.Wait()
	request := func(attempt int64, delay time.Duration) {
		requests.Go(func() {
			for tries := 0; poll.Sleep(ctx, delay) == nil; tries++ {
				jobCtx, cancel := context.WithTimeout(ctx, t.config.Options.Timeout+latency+ledgerTimeout)
				op := t.Clients[(n+attempt)%2].Do(jobCtx, t.config.FirstOrder+n, latency)
				cancel()
				t.recorder.Add(op)
				if op.Settled() || op.Charge != nil && op.Charge.Result == history.Duplicate {
					succeed()
					return
				}
				if !s.InProcessRetries || tries == s.Retries {
					return
				}
				delay = time.Duration(s.RetryDelayNS)
			}
		})
	}
	request(0, 0)
	if s.Duplicated(n) {
		request(1, time.Duration(s.DuplicateGapNS))
	}
	if s.InProcessRetries {
		return
	}
	for retry := range int64(s.Retries) {
		if poll.Sleep(unfinished, time.Duration(s.RetryDelayNS)) != nil {
			return
		}
		request(1+retry, 0)
	}
}
