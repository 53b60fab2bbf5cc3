// Package job turns a workloads.Job into an operation of the load generator. It times the parts
// of the job, and classifies its errors.
package job

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"sync/atomic"
	"time"

	"lockcost/bench/cost/internal/dataset"
	"lockcost/bench/load"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/workloads"
	"lockcost/workloads/clients"
	"lockcost/workloads/ledger"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/redis"
	"lockcost/workloads/pool"
)

// Stages are the parts of an operation that are timed.
var Stages = []latency.SpanName{
	stageAcquire: latency.SpanAcquireService, stageEffect: latency.SpanEffect, stageRelease: latency.SpanRelease,
	stageWrite: latency.SpanWrite, stageWait: latency.SpanWait, stageClientCall: latency.SpanClientCall,
	stageClientIPC: latency.SpanClientIPC, stageClientPlain: latency.SpanClientPlain,
}

// Indexes of the stages.
const (
	stageAcquire = iota
	stageEffect
	stageRelease
	stageWrite // this stage and those below are parts of the acquire
	stageWait
	stageClientCall
	stageClientIPC
	stageClientPlain
)

// These are the kinds that Classify returns for a refused lock: it is held by someone else, or too few replicas
// have acknowledged it.
const (
	KindHeld         = "held"
	KindUnreplicated = "unreplicated"
)

// Task runs the jobs of one path in a schedule. It combines the schedule's keys and orders with the path's
// connections.
type Task struct {
	*dataset.Dataset
	Session *workloads.Session
	// CallTime is how long each call to the payment provider takes. The call is only a wait, because a request to a
	// simulated provider would say nothing about a real one, and take CPU time from the servers.
	CallTime time.Duration
	// Jobs counts the whole jobs that have begun, and Calls their calls to the provider.
	Jobs, Calls atomic.Int64
	Use         ConnectionUse
	// OnGrant, unless it is nil, is called for each lock that was granted, with the time that the acquire took.
	OnGrant func(key string, took time.Duration)
}

// jobTimer times the stages of one worker's jobs. It wraps the path's locker, lease and ledger guard, so that
// it sees when each stage ends. Its traces are attached to the worker's context, and record the parts of an
// acquire.
type jobTimer struct {
	*Task
	lock.Lease // the lease of the job in progress
	op         *load.Op
	guard      ledger.Guard
	// These fields are used only with hot keys. granted is when the job got exclusive use of its key, on the
	// clock of HotKeys.Now, and payments is how many times it paid.
	granted  time.Duration
	payments int32

	acquireUse time.Duration // see ConnectionUse

	pool   pool.Trace
	redis  redis.Trace
	client clients.Trace
}

// Job implements load.Job. It returns the context and the operation for one worker of the load generator.
func (t *Task) Job(ctx context.Context) (context.Context, load.Operation) {
	c := &jobTimer{Task: t}
	return clients.WithTrace(redis.WithTrace(pool.WithTrace(ctx, &c.pool), &c.redis), &c.client), c.do
}

func (c *jobTimer) do(ctx context.Context, o *load.Op) error {
	*c = jobTimer{Task: c.Task, op: o, guard: c.Session.Guard}
	defer c.trace(o)
	if o.Partial {
		return c.lockOnly(ctx)
	}
	c.Jobs.Add(1)
	if c.Hot != nil {
		return c.contend(ctx)
	}
	return c.attempt(ctx)
}

// lockOnly runs a job without the ledger, which holds its lock for as long as a payment takes.
func (c *jobTimer) lockOnly(ctx context.Context) error {
	hold := func(context.Context, ledger.Order) error {
		c.op.Sleep(c.CallTime)
		return nil
	}
	return workloads.Job{Locker: c, Guard: ledger.Absent{}, Pay: hold, TTL: c.TTL}.Do(ctx, c.Key(c.op.Slot), 0)
}

func (c *jobTimer) attempt(ctx context.Context) error {
	job := workloads.Job{Locker: c, Guard: c, Pay: c.pay, TTL: c.TTL}
	if c.Session.Intents != nil {
		job.Intents = c
	}
	return job.Do(ctx, c.Key(c.op.Slot), c.Order(c.op.Slot))
}

// contend runs one job of a schedule with hot keys, and records its times and result in c.Hot.Turns. An
// optimistic job, which takes no lock, repeats its work until it succeeds or the acquire timeout has passed.
func (c *jobTimer) contend(ctx context.Context) error {
	hot := c.Hot
	turn := analysis.Turn{Key: c.HotKey(c.op.Slot), Arrived: hot.Now()}
	if turn.Key > 0 {
		c.guard = ledger.OnAccount(c.guard, hot.FirstAccount+turn.Key-1)
	}
	err := c.attempt(ctx)
	for n := 0; c.Session.Optimistic() && errors.Is(err, ledger.ErrStale); n++ {
		c.granted, err = 0, lock.ErrHeld
		if pause := lock.Backoff(n); hot.Now()+pause-turn.Arrived < hot.Timeout {
			c.op.Sleep(pause)
			err = c.attempt(ctx)
		}
	}
	turn.Ended, turn.Payments = hot.Now(), c.payments
	turn.Waited = cmp.Or(c.granted, turn.Ended)
	switch {
	case err == nil:
	case errors.Is(err, lock.ErrHeld):
		turn.Result = analysis.TurnGaveUp
	case c.granted == 0:
		turn.Result = analysis.TurnAborted
	default:
		turn.Result = analysis.TurnFailed
	}
	hot.Turns[c.op.Slot] = turn
	return err
}

// grant records the time at which the job got exclusive use of its hot key.
func (c *jobTimer) grant() {
	if c.Hot != nil {
		c.granted = c.Hot.Now()
	}
}

func (c *jobTimer) TryLock(ctx context.Context, key string, ttl time.Duration) (_ lock.Lease, err error) {
	if c.Lease, err = c.Session.Locker.TryLock(ctx, key, ttl); err != nil {
		return nil, err
	}
	c.acquireUse = c.op.Elapsed() - c.pool.Wait
	c.op.End(stageAcquire)
	if c.OnGrant != nil {
		c.OnGrant(key, c.op.Elapsed())
	}
	if !c.Session.WaitsInLedger() {
		c.grant()
	}
	return c, nil
}

func (c *jobTimer) Read(ctx context.Context, order int64, token uint64) (ledger.Order, error) {
	if c.Hot != nil && c.Session.WaitsInLedger() {
		return c.lockRow(ctx, order)
	}
	o, err := c.guard.Read(ctx, order, token)
	return o, markLedgerError(ctx, err)
}

// lockRow implements Read for a path whose only lock is a row lock in the ledger. It waits for that lock until
// the acquire timeout, and then returns lock.ErrHeld.
func (c *jobTimer) lockRow(job context.Context, order int64) (ledger.Order, error) {
	// Cancel with a timer that can be stopped. A deadline on the context would also end the transaction after
	// the row lock has been granted.
	ctx, cancel := context.WithCancel(job)
	timeout := time.AfterFunc(c.Hot.Timeout, cancel)
	o, err := c.guard.Read(ctx, order, 0)
	if !timeout.Stop() {
		return o, lock.ErrHeld
	}
	if err == nil {
		c.grant()
	}
	return o, markLedgerError(job, err)
}

func (c *jobTimer) CreateIntent(_ context.Context, order int64) (string, error) {
	c.callProvider()
	return "pi_" + strconv.FormatInt(order, 10), nil
}

func (c *jobTimer) StoreIntent(ctx context.Context, order int64, intent string) (string, error) {
	stored, err := c.Session.Intents.StoreIntent(ctx, order, intent)
	return stored, markLedgerError(ctx, err)
}

func (c *jobTimer) pay(context.Context, ledger.Order) error {
	c.payments++
	c.callProvider()
	return nil
}

func (c *jobTimer) callProvider() {
	c.Calls.Add(1)
	c.op.Sleep(c.CallTime)
}

func (c *jobTimer) Charge(ctx context.Context, o ledger.Order, token uint64) (ledger.Outcome, error) {
	outcome, err := c.guard.Charge(ctx, o, token)
	return outcome, markLedgerError(ctx, err)
}

func (c *jobTimer) Unlock(ctx context.Context) error {
	if !c.op.Partial {
		if c.HasOrders() {
			c.op.End(stageEffect)
		}
		defer c.op.End(stageRelease)
	}
	start := c.op.Elapsed() - c.pool.Wait
	err := c.Lease.Unlock(ctx)
	if err == nil {
		c.Use.add(c.acquireUse + c.op.Elapsed() - c.pool.Wait - start)
	}
	return err
}

// trace records the parts of the operation's acquire.
func (c *jobTimer) trace(o *load.Op) {
	o.PoolWait = c.pool.Wait
	for i, elapsed := range []time.Duration{c.redis.Write, c.redis.Wait, c.client.Call, c.client.IPC, c.client.Plain} {
		if elapsed > 0 {
			o.Record(stageWrite+i, elapsed)
		}
	}
}

// ledgerError distinguishes the ledger's errors from the lock's.
type ledgerError struct{ error }

func (e *ledgerError) Unwrap() error { return e.error }

// markLedgerError wraps a non-nil err in a ledgerError. If the context was canceled because the job lost its
// lock, it returns that cause instead.
func markLedgerError(held context.Context, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(context.Cause(held), lock.ErrLost):
		return context.Cause(held)
	}
	return &ledgerError{err}
}

// Classify maps an operation's error to an outcome and an error kind.
func Classify(err error) (load.Outcome, string) {
	switch {
	case errors.Is(err, lock.ErrHeld):
		return load.Refused, KindHeld
	case errors.Is(err, lock.ErrUnreplicated):
		return load.GaveUp, KindUnreplicated
	case errors.Is(err, lock.ErrLost): // takes precedence over any ledger error that the lost lock caused
		return load.Lapsed, lock.Kind(lock.ErrLost)
	case errors.Is(err, ledger.ErrStale):
		return load.Failed, ledger.Kind(err)
	}
	kind, timedOut := lock.Kind(err), lock.ClassOf(err) == lock.Timeout
	if e, ok := errors.AsType[*ledgerError](err); ok {
		kind, timedOut = ledger.Kind(e.error), ledger.IsTimeout(e.error)
	}
	if timedOut {
		return load.TimedOut, kind
	}
	return load.Failed, kind
}

// RunOnce runs one job without timing it. The job skips the payment, so it does not hold its lock for
// CallTime.
func (t *Task) RunOnce(ctx context.Context, slot int64) error {
	job := workloads.Job{
		Locker: t.Session.Locker, Guard: t.Session.Guard, TTL: t.TTL,
		Pay: func(context.Context, ledger.Order) error { return nil },
	}
	return job.Do(ctx, t.Key(slot), t.Order(slot))
}
