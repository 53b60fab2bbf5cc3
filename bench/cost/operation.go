package cost

import (
	"context"
	"errors"
	"time"

	"lockcost/bench/load"
	"lockcost/results"
	"lockcost/workloads"
	"lockcost/workloads/clients"
	"lockcost/workloads/ledger"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/redis"
	"lockcost/workloads/pool"
	"lockcost/workloads/provider"
)

// stages are the parts of an operation that are timed.
var stages = []results.SpanName{
	stageAcquire: results.SpanAcquireService, stageEffect: results.SpanEffect, stageRelease: results.SpanRelease,
	stageWait: results.SpanWait, stageClientCall: results.SpanClientCall,
	stageClientIPC: results.SpanClientIPC, stageClientPlain: results.SpanClientPlain,
}

// Indexes of the stages.
const (
	stageAcquire = iota
	stageEffect
	stageRelease
	stageWait // part of acquire
	stageClientCall
	stageClientIPC
	stageClientPlain
)

// Kinds of refusals.
const (
	kindHeld         = "held"
	kindUnreplicated = "unreplicated"
)

// task is one path's part of a schedule.
type task struct {
	*dataset
	session *workloads.Session
}

// jobTimer times the stages of one worker's jobs. It stands between the job and its lock and
// guard, and its context carries the traces that break down an acquire.
type jobTimer struct {
	*task
	lock.Lease // of the job in progress
	op         *load.Op
	pool       pool.Trace
	redis      redis.Trace
	client     clients.Trace
}

// job returns the context and the operation of one of load's workers.
func (t *task) job(ctx context.Context) (context.Context, load.Operation) {
	c := &jobTimer{task: t}
	return clients.WithTrace(redis.WithTrace(pool.WithTrace(ctx, &c.pool), &c.redis), &c.client), c.do
}

func (c *jobTimer) do(ctx context.Context, o *load.Op) error {
	*c = jobTimer{task: c.task, op: o}
	defer c.trace(o)
	return workloads.Job{Locker: c, Guard: c, Pay: c.pay, TTL: c.ttl}.Do(ctx, c.key(o.Slot), c.order(o.Slot))
}

func (c *jobTimer) TryLock(ctx context.Context, key string, ttl time.Duration) (_ lock.Lease, err error) {
	if c.Lease, err = c.session.Locker.TryLock(ctx, key, ttl); err != nil {
		return nil, err
	}
	c.op.End(stageAcquire)
	return c, nil
}

func (c *jobTimer) Read(ctx context.Context, order int64, token uint64) (ledger.Order, error) {
	o, err := c.session.Guard.Read(ctx, order, token)
	return o, markLedgerError(ctx, err)
}

func (c *jobTimer) pay(ctx context.Context) error {
	if !c.session.HasProvider() {
		c.op.Sleep(c.plan.Hold)
		return nil
	}
	var err error
	c.op.Outside(func() { err = c.session.Pay(ctx, c.order(c.op.Slot), c.plan.Hold) })
	if err != nil {
		return &providerError{err}
	}
	return nil
}

// providerError distinguishes the payment provider's errors from the lock's.
type providerError struct{ error }

func (e *providerError) Unwrap() error { return e.error }

func (c *jobTimer) Charge(ctx context.Context, o ledger.Order, token uint64) (ledger.Outcome, error) {
	outcome, err := c.session.Guard.Charge(ctx, o, token)
	return outcome, markLedgerError(ctx, err)
}

func (c *jobTimer) Unlock(ctx context.Context) error {
	if c.tables != nil {
		c.op.End(stageEffect)
	}
	defer c.op.End(stageRelease)
	return c.Lease.Unlock(ctx)
}

// trace records the parts of the operation's acquire.
func (c *jobTimer) trace(o *load.Op) {
	o.PoolWait = c.pool.Wait
	for i, elapsed := range []time.Duration{c.redis.Wait, c.client.Call, c.client.IPC, c.client.Plain} {
		if elapsed > 0 {
			o.Record(stageWait+i, elapsed)
		}
	}
}

// ledgerError distinguishes the ledger's errors from the lock's.
type ledgerError struct{ error }

func (e *ledgerError) Unwrap() error { return e.error }

// markLedgerError returns a ledgerError, unless the job was canceled because its lock is lost.
func markLedgerError(held context.Context, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(context.Cause(held), lock.ErrLost):
		return context.Cause(held)
	}
	return &ledgerError{err}
}

// classify maps an operation's error to an outcome and an error kind.
func classify(err error) (load.Outcome, string) {
	switch {
	case errors.Is(err, lock.ErrHeld):
		return load.Refused, kindHeld
	case errors.Is(err, lock.ErrUnreplicated):
		return load.Refused, kindUnreplicated
	case errors.Is(err, lock.ErrLost): // outranks what it caused in the ledger
		return load.Failed, lock.Kind(lock.ErrLost)
	case errors.Is(err, ledger.ErrStale):
		return load.Failed, ledger.Kind(err)
	}
	kind, timedOut := lock.Kind(err), lock.ClassOf(err) == lock.Timeout
	if e, ok := errors.AsType[*ledgerError](err); ok {
		kind, timedOut = ledger.Kind(e.error), ledger.IsTimeout(e.error)
	}
	if e, ok := errors.AsType[*providerError](err); ok {
		kind, timedOut = provider.Kind(e.error), errors.Is(e.error, context.DeadlineExceeded)
	}
	if timedOut {
		return load.TimedOut, kind
	}
	return load.Failed, kind
}

// runOnce runs one job without timing it, and without the hold.
func (t *task) runOnce(ctx context.Context, slot int64) error {
	job := workloads.Job{
		Locker: t.session.Locker, Guard: t.session.Guard, TTL: t.ttl, Pay: func(context.Context) error { return nil },
	}
	return job.Do(ctx, t.key(slot), t.order(slot))
}
