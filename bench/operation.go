package bench

import (
	"context"
	"errors"
	"fmt"
	"time"

	"lockcost/bench/load"
	"lockcost/results"
	"lockcost/workloads"
	"lockcost/workloads/clients"
	"lockcost/workloads/ledger"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/redis"
	"lockcost/workloads/pool"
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

// task is what every operation of one path does: acquire the lock, do the protected
// job, release the lock.
type task struct {
	*dataset
	session *workloads.Session
}

// caller is one worker's view of a task. Its context carries the traces that break down an
// operation's latency.
type caller struct {
	*task
	pool   pool.Trace
	redis  redis.Trace
	client clients.Trace
}

// job returns the context and the operation of one of load's workers.
func (t *task) job(ctx context.Context) (context.Context, load.Operation) {
	c := &caller{task: t}
	return clients.WithTrace(redis.WithTrace(pool.WithTrace(ctx, &c.pool), &c.redis), &c.client), c.do
}

func (c *caller) do(ctx context.Context, o *load.Op) error {
	c.pool = pool.Trace{}
	c.redis = redis.Trace{}
	c.client = clients.Trace{}
	defer c.trace(o)
	lease, err := c.session.Locker.TryLock(ctx, c.key(o.Slot), c.ttl)
	if err != nil {
		return err
	}
	o.End(stageAcquire)
	if c.session.Guard != nil {
		err = c.underLock(ctx, c.order(o.Slot), lease)
		o.End(stageEffect)
	}
	if c.plan.Hold > 0 {
		o.Sleep(c.plan.Hold)
		o.Skip()
	}
	unlockErr := lease.Unlock(ctx)
	o.End(stageRelease)
	return errors.Join(err, unlockErr)
}

// trace records the parts of the operation's acquire.
func (c *caller) trace(o *load.Op) {
	o.PoolWait = c.pool.Wait
	for i, elapsed := range []time.Duration{c.redis.Wait, c.client.Call, c.client.IPC, c.client.Plain} {
		if elapsed > 0 {
			o.Record(stageWait+i, elapsed)
		}
	}
}

// underLock does the job, and ends it early if the client learns that the lock
// is lost.
func (t *task) underLock(ctx context.Context, order int64, lease lock.Lease) error {
	held, done := lock.Hold(ctx, lease)
	defer done()
	err := t.effect(held, order, lease.Token())
	if cause := context.Cause(held); err != nil && errors.Is(cause, lock.ErrLost) {
		return cause
	}
	return err
}

// effect is the protected job: read the order; if it is unpaid, charge it.
func (t *task) effect(ctx context.Context, order int64, token uint64) error {
	read, err := t.session.Guard.Read(ctx, order, token)
	if err != nil {
		return &effectError{err}
	}
	if read.Paid {
		return nil
	}
	outcome, err := t.session.Guard.Charge(ctx, read, token)
	switch {
	case err != nil:
		return &effectError{err}
	case outcome == ledger.Stale:
		return &effectError{ledger.ErrStale}
	}
	return nil // charged now, or by an earlier holder
}

// effectError distinguishes ledger errors from lock errors.
type effectError struct{ error }

func (e *effectError) Unwrap() error { return e.error }

// classify maps an operation's error to an outcome and an error kind.
func classify(err error) (load.Outcome, string) {
	var effect *effectError
	switch {
	case errors.Is(err, lock.ErrHeld):
		return load.Refused, kindHeld
	case errors.Is(err, lock.ErrUnreplicated):
		return load.Refused, kindUnreplicated
	}
	kind, timedOut := lock.Kind(err), lock.ClassOf(err) == lock.Timeout
	if errors.As(err, &effect) {
		kind, timedOut = ledger.Kind(effect.error), ledger.IsTimeout(effect.error)
	}
	if timedOut {
		return load.TimedOut, kind
	}
	return load.Failed, kind
}

// runOnce runs one operation without timing it.
func (t *task) runOnce(ctx context.Context, slot int64) error {
	lease, err := t.session.Locker.TryLock(ctx, t.key(slot), t.ttl)
	if err != nil {
		return fmt.Errorf("acquire: %w", err)
	}
	if t.session.Guard != nil {
		err = t.underLock(ctx, t.order(slot), lease)
	}
	if unlockErr := lease.Unlock(ctx); unlockErr != nil {
		err = errors.Join(err, fmt.Errorf("release: %w", unlockErr))
	}
	return err
}
