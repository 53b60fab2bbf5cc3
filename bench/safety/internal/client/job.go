package client

import (
	"context"
	"iter"
	"slices"
	"sync"
	"time"

	"lockcost/bench/safety/history"
)

// Job is a job that a scenario runs step by step. It is a coroutine, which is suspended at each Point.
// A Job that was granted its lock must be ended with Release or Finish.
type Job struct {
	observer
	next      func() (Point, bool)
	point     Point // where it is suspended; "" once it has ended
	abandoned bool
}

// Do runs the whole job of an order, and returns its record. latency is how long the payment takes.
func (c *Client) Do(ctx context.Context, order int64, latency time.Duration) history.Op {
	o := &observer{client: c, Op: c.newOp(order), latency: latency, at: func(Point) bool { return true }}
	o.run(ctx)
	return o.Op
}

func (c *Client) newOp(order int64) history.Op {
	return history.Op{Client: c.Name, Order: order, TTLNS: int64(c.GuaranteedTTL)}
}

// Acquire starts the job of an order, and suspends it once it has the lock. If the lock is not granted, the job
// ends. latency is how long the payment will take.
func (c *Client) Acquire(ctx context.Context, order int64, latency time.Duration) *Job {
	j := &Job{observer: observer{client: c, Op: c.newOp(order), latency: latency}}
	j.next, _ = iter.Pull(func(yield func(Point) bool) {
		j.at = func(p Point) bool { return yield(p) && !j.abandoned }
		j.run(ctx)
	})
	j.point, _ = j.next()
	return j
}

// AcquireAll acquires the locks of n orders concurrently, so that none expires before the
// client has them all.
func (c *Client) AcquireAll(ctx context.Context, first, n int64) []*Job {
	jobs := make([]*Job, n)
	var wg sync.WaitGroup
	for i := range jobs {
		wg.Go(func() { jobs[i] = c.Acquire(ctx, first+int64(i), 0) })
	}
	wg.Wait()
	return jobs
}

// Granted reports whether the client got the lock.
func (j *Job) Granted() bool { return j.Lease != nil }

// RunTo resumes the job until it reaches the given point. It does nothing if the job is already there or beyond.
func (j *Job) RunTo(until Point) {
	order := []Point{BeforeRead, BeforePay, BeforeWrite, AfterCheck, AfterWrite, ""}
	for slices.Index(order, j.point) < slices.Index(order, until) {
		j.point, _ = j.next()
	}
	j.checked = j.point == AfterCheck
}

// Release skips the remaining steps of the job and releases its lock.
func (j *Job) Release(ctx context.Context) {
	j.abandoned, j.release = true, ctx
	j.RunTo("")
}

// Finish runs the rest of the job.
func (j *Job) Finish() history.Op {
	j.RunTo("")
	return j.Op
}

// EachGranted calls do concurrently for every job whose lock was granted.
func EachGranted(jobs []*Job, do func(*Job)) {
	var wg sync.WaitGroup
	for _, j := range jobs {
		if j.Granted() {
			wg.Go(func() { do(j) })
		}
	}
	wg.Wait()
}
