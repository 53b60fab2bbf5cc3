package traffic

import (
	"context"
	"time"

	"lockcost/bench/load"
	"lockcost/bench/safety/history"
	"lockcost/bench/safety/internal/client"
	"lockcost/env/poll"
)

// Contests describes a steady load for a failover of unknown length. In each contest, one client locks a new
// order. The other client, the challenger, requests the same lock at intervals of Hold until the lock service
// answers. Only then does the holder record its charge and release the lock. So the locks that are held when an
// outage begins are tested when it ends, unless they expire first.
type Contests struct {
	Rate    float64 // new contests per second
	Hold    time.Duration
	Workers int // maximum number of contests in progress
	// Record receives each finished contest: the holder's operation, then the challenges.
	// It is called concurrently.
	Record func(contest []history.Op)
}

// RunContests runs one contest per order until ctx ends, and then finishes those in
// progress early. It returns how many contests could not start in time.
func (t *Traffic) RunContests(ctx context.Context, c Contests) (expired int64, err error) {
	o := t.config.Options
	jobs, abort := context.WithCancel(context.WithoutCancel(ctx))
	defer abort()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(maxDrain+2*o.Timeout+ledgerTimeout, abort) })()

	plan := load.Plan{
		Rate: c.Rate, Duration: time.Duration(float64(t.config.Orders) / c.Rate * float64(time.Second)),
		Workers: c.Workers, Timeout: o.Timeout, Start: time.Now(), Sleep: true, NoStallDetection: true,
	}
	return run(ctx, plan, func(_ context.Context, op *load.Op) error {
		c.Record(t.contest(jobs, op.Slot, c.Hold, func(d time.Duration) bool { return hold(ctx, d) }))
		return nil
	})
}

// maxDrain is how long a holder may keep its lock after the load was stopped.
const maxDrain = 2 * time.Second

// hold waits for d, and reports whether the load is still running. If ctx ends meanwhile, the rest of the wait
// is scaled down so that it takes at most maxDrain. It is not skipped, because releasing all locks at once
// would cause timeouts.
func hold(ctx context.Context, d time.Duration) (running bool) {
	end := time.Now().Add(d)
	if d == 0 || poll.Sleep(ctx, d) == nil {
		return ctx.Err() == nil
	}
	time.Sleep(time.Duration(float64(time.Until(end)) * min(1, maxDrain.Seconds()/d.Seconds())))
	return false
}

// contest runs the contest with the given position in the load's schedule, and returns its operations. The two
// clients take turns as the holder.
func (t *Traffic) contest(ctx context.Context, slot int64, interval time.Duration,
	wait func(time.Duration) bool) []history.Op {
	holder, challenger := t.Clients[slot%2], t.Clients[1-slot%2]
	order := t.config.FirstOrder + slot
	payment := min(interval, maxDrain) // keep it short, since stopping the load cannot interrupt a payment
	job := holder.Acquire(ctx, order, payment)
	ops := []history.Op{job.Op}
	if !job.Granted() {
		return ops
	}
	job.RunTo(client.BeforeWrite)
	for again := true; again; payment = 0 {
		running := wait(interval - payment)
		challenge := challenger.Do(ctx, order, 0)
		ops = append(ops, challenge)
		again = running && !challenge.Answered() && holder.Clock.Now()+int64(interval) < job.Op.LeaseEnd()
	}
	ops[0] = job.Finish()
	return ops
}
