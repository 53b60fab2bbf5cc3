package testbed

import (
	"context"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"lockcost/bench/cost/internal/delayserver"
	"lockcost/bench/cost/internal/job"
	"lockcost/bench/cost/internal/noise"
	"lockcost/bench/load"
	"lockcost/env"
	"lockcost/env/placement"
	"lockcost/results"
	"lockcost/results/hlog"
	"lockcost/results/latency"
	"lockcost/results/latency/quiet"
	"lockcost/results/stats"
	"lockcost/workloads"
	"lockcost/workloads/lock"
)

// Parameters of the calibration that compares spinning with sleeping.
const (
	referenceDelay = 300 * time.Microsecond // about as long as a lock's round trip
	pacingWindow   = 200 * time.Millisecond
	pacingWarmup   = 50 * time.Millisecond
	pacingRate     = 1000 // maximum, per second
	pacingTrials   = 3    // for each of the two modes, since an unrelated stall can spoil a trial
	pacingAttempts = 3    // while the machine is disturbed
	pacingTime     = 2 * pacingTrials * (pacingWarmup + pacingWindow)
)

// choosePacing decides whether the driver spins (busy-polls) or sleeps between arrivals. Spinning is more
// accurate if the machine has a CPU to spare, and worse by milliseconds otherwise. In each mode, the driver
// runs real jobs and times a server that replies after a known delay. It spins unless that gives a clearly
// larger error.
func choosePacing(ctx context.Context, s servers, d Demands) (driver latency.Driver, err error) {
	if s.plan.CalibrationTime(s.Stack) == 0 {
		return latency.Driver{}, nil
	}
	conditions := s.pacingConditions(d)
	plan := s.plan.load(Schedule{Conditions: conditions})
	// Spinning suffers more than sleeping from a passing disturbance, which must not decide for the whole run.
	var watcher noise.Watcher
	defer watcher.Close()
	for range pacingAttempts {
		watcher.Begin(ctx, s.Stack, false)
		driver, err = comparePacing(ctx, s, conditions, plan)
		if seen := watcher.End(); err != nil || driver.Spins || quiet.Disturbance(seen) == "" {
			break
		}
	}
	return driver, err
}

// pacingConditions returns the conditions of the jobs that choosePacing runs.
func (s servers) pacingConditions(d Demands) latency.Conditions {
	c := s.plan.Conditions(results.Network{})
	if len(s.Stack.Pinned) == 1 || // the reference server keeps that CPU busy, so the ledger would only build a backlog
		!s.Stack.Owned && d.PaymentRate < min(s.plan.Rate, pacingRate) { // the user has allowed fewer whole jobs
		c.Effect = latency.EffectNone
	}
	return c
}

// CalibrationTime returns for how long choosePacing sends load on a quiet machine. It is 0 if the driver cannot spin.
func (p Plan) CalibrationTime(stack *env.Stack) time.Duration {
	plan := p.load(Schedule{Conditions: p.Conditions(results.Network{})})
	if p.hasClients() || stack.SharesDriverCPUs() || !load.Spins(plan) {
		return 0
	}
	return pacingTime
}

// comparePacing runs the trials of choosePacing once.
func comparePacing(ctx context.Context, s servers, conditions latency.Conditions,
	plan load.Plan) (latency.Driver, error) {
	reference, err := delayserver.Start(ctx, placement.Current().Pin(), referenceDelay)
	if err != nil || reference == nil {
		return latency.Driver{Spins: true}, err
	}
	defer reference.Close()
	plan.Rate = min(plan.Rate, pacingRate)
	plan.Arrivals = load.Constant
	plan.Share = load.Share{}
	plan.Stages = plan.Stages[:1]
	all := plan
	all.Warmup, all.Duration = 0, pacingTime
	baseline, _ := workloads.Find("setnx")
	if s.Stack.Redis.Primary == "" {
		baseline, _ = workloads.Find("null")
	}
	open, err := s.open(ctx, conditions, baseline)
	if err != nil {
		return latency.Driver{}, err
	}
	defer open.close()
	t := &job.Task{Dataset: s.namespace.Allocate(all, conditions.Effect), Session: open[0]}
	if err := t.Seed(ctx); err != nil {
		return latency.Driver{}, err
	}
	plan.Warmup, plan.Duration = pacingWarmup, pacingWindow
	var spinningErrors, sleepingErrors []int64 // in nanoseconds
	for trial := range int64(2 * pacingTrials) {
		plan.Sleep = trial%2 == 1
		latencies, err := measureReference(ctx, t, plan, trial*load.Slots(plan), reference.Locker())
		if err != nil {
			return latency.Driver{}, fmt.Errorf("calibrating the driver: %w", err)
		}
		if plan.Sleep {
			sleepingErrors = append(sleepingErrors, referenceError(latencies))
		} else {
			spinningErrors = append(spinningErrors, referenceError(latencies))
		}
	}
	// The errors are noisy, and measurements are easier to compare if they all make the same choice. So the
	// driver sleeps only if even its best spinning trial has more than twice the median error of sleeping.
	spinning, sleeping := slices.Min(spinningErrors), stats.Median(sleepingErrors)
	return latency.Driver{Spins: spinning/2 <= sleeping}, nil
}

// measureReference runs jobs, using the keys and orders of the slots that begin at first. After each job it
// sends a request to a server that replies after referenceDelay. It returns the latencies of those requests.
func measureReference(ctx context.Context, t *job.Task, plan load.Plan, first int64,
	server lock.Locker) (*hlog.Histogram, error) {
	recording, err := load.Run(ctx, plan, load.Operation(func(ctx context.Context, o *load.Op) error {
		if err := t.RunOnce(ctx, first+o.Slot); err != nil {
			return err
		}
		o.Skip()
		_, err := server.TryLock(ctx, "", plan.Timeout)
		o.End(0)
		return err
	}).Job)
	if err != nil {
		return nil, err
	}
	return recording.Spans[latency.SpanAcquireService], ctx.Err()
}

// referenceError returns how far P50 and P99 of h are from referenceDelay, as the sum of both distances in
// nanoseconds.
func referenceError(h *hlog.Histogram) (ns int64) {
	if h == nil || h.Count() == 0 {
		return math.MaxInt64 // every sample was excluded
	}
	for _, p := range []results.Percentile{results.P50, results.P99} {
		diff := h.Quantile(p.Quantile()) - int64(referenceDelay)
		ns += max(diff, -diff)
	}
	return ns
}

// keepPolling has the driver poll as it does under load, but without any, until stop is called.
func keepPolling(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	wg.Go(func() {
		plan := load.Plan{Rate: 1, Duration: time.Hour, Workers: 1, Timeout: time.Second, NoStallDetection: true}
		_, _ = load.Run(ctx, plan, load.Operation(func(context.Context, *load.Op) error { return nil }).Job)
	})
	return func() {
		cancel()
		wg.Wait()
	}
}
