package traffic

import (
	"context"
	"sync"
	"time"

	"lockcost/bench/internal/poll"
	"lockcost/bench/load"
	"lockcost/bench/safety/history"
	"lockcost/results"
)

// Service is the traffic of a user's service. Unlike a Schedule it takes no notice of a fault.
// The kinds of orders take turns, so that even a rare one meets the fault.
type Service struct {
	results.Traffic
	Rate  float64 // orders per second in the trial, of all kinds together
	cycle []results.Stratum
}

// normalPerSlow is how many normal orders there are for each slow one. Many more slow ones
// would exhaust the threads and subscriptions of a lock library.
const normalPerSlow = 9

// NewService returns the traffic for a trial with the given rate.
func NewService(t results.Traffic, rate float64) *Service {
	s := &Service{Traffic: t, Rate: rate}
	for turn := range normalPerSlow {
		for _, stratum := range results.Strata {
			if t.Rate(stratum) > 0 && (!stratum.Slow || turn == 0) {
				s.cycle = append(s.cycle, stratum)
			}
		}
	}
	return s
}

// Orders returns how many orders the load can use.
func (s *Service) Orders() int64 { return int64(s.Rate*maxServiceDuration.Seconds()) + 2 }

// maxServiceDuration allows for Sentinel's default down-after of 30 s.
const maxServiceDuration = 2 * time.Minute

// Stratum returns the kind of the n-th order.
func (s *Service) Stratum(n int64) results.Stratum { return s.cycle[n%int64(len(s.cycle))] }

// StratumRate returns the orders per second of one kind in the trial.
func (s *Service) StratumRate(stratum results.Stratum) (rate float64) {
	for _, other := range s.cycle {
		if other == stratum {
			rate += s.Rate / float64(len(s.cycle))
		}
	}
	return rate
}

// StartService starts new orders until stop is called. stop waits for their duplicates and
// retries too, and returns how many orders could not start in time.
func (t *Traffic) StartService(ctx context.Context, s *Service) (stop func() (expired int64, err error)) {
	plan := load.Plan{
		Rate: s.Rate, Duration: maxServiceDuration, Workers: 64, Timeout: time.Second, Sleep: true, NoStallDetection: true,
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
func (t *Traffic) serve(ctx context.Context, s *Service, n int64) {
	stratum, latency := s.Stratum(n), time.Duration(s.HoldNS)
	if stratum.Slow {
		latency = time.Duration(s.SlowHoldNS)
	}
	unfinished, succeed := context.WithCancel(ctx)
	defer succeed()
	var requests sync.WaitGroup
	defer requests.Wait()
	first := n / int64(len(s.cycle)) // so that each client gets every kind
	request := func(attempt int64, delay time.Duration) {
		requests.Go(func() {
			if poll.Sleep(ctx, delay) != nil {
				return
			}
			jobCtx, cancel := context.WithTimeout(ctx, t.config.Options.Timeout+latency+ledgerTimeout)
			defer cancel()
			op := t.Clients[(first+attempt)%2].Do(jobCtx, t.config.FirstOrder+n, latency)
			t.recorder.Add(op)
			if paid(op) || op.Charge != nil && op.Charge.Result == history.Duplicate {
				succeed()
			}
		})
	}
	request(0, 0)
	if stratum.Duplicated {
		request(1, time.Duration(s.DuplicateGapNS))
	}
	for retry := range int64(s.Retries) {
		if poll.Sleep(unfinished, time.Duration(s.RetryDelayNS)) != nil {
			return
		}
		request(1+retry, 0)
	}
}
