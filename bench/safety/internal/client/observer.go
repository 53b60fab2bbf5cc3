package client

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"lockcost/bench/safety/history"
	"lockcost/workloads"
	"lockcost/workloads/ledger"
	"lockcost/workloads/lock"
	"lockcost/workloads/provider"
)

// Point is a place in a job at which a scenario can pause it.
type Point string

// The points, in the order in which a job reaches them.
const (
	BeforeRead  Point = "before-read"
	BeforePay   Point = "before-payment"         // after the intent is stored, if the path has one
	BeforeWrite Point = "between-read-and-write" // after the payment, before the last check of the lease
	AfterCheck  Point = "after-lease-check"      // after the last check of the lease, before the write
	AfterWrite  Point = "after-write"            // before the release, also if nothing was written
)

// observer records one workloads.Job as a history.Op. It acts as the job's locker, lease and ledger guard, and
// forwards each call to the real one.
type observer struct {
	lock.Lease // nil until the lock is granted
	Op         history.Op

	client  *Client
	latency time.Duration // duration of the payment
	// at is called when the job reaches a Point. If it returns false, the job skips its remaining steps and
	// releases its lock.
	at func(Point) bool
	// release, if set, replaces the context of the release.
	release context.Context
	// checked is set if the job was paused after its last check of the lease. It then writes even if the lock
	// was lost during the pause, like an application that tests its lock and then writes.
	checked bool

	notified     atomic.Int64 // when the client learned that the lock is lost; 0 if it did not
	stopWatching func() bool
}

var errAbandoned = errors.New("the job was abandoned")

// run runs the job. Its outcome is in Op.
func (o *observer) run(ctx context.Context) {
	s := o.client.Settings
	job := workloads.Job{Locker: o, Guard: o, Pay: o.pay, TTL: s.TTL}
	if o.client.Intents != nil {
		job.Intents = o
	}
	_ = job.Do(ctx, Key(s.Prefix, o.Op.Order), o.Op.Order)
}

func (o *observer) TryLock(ctx context.Context, key string, ttl time.Duration) (lock.Lease, error) {
	c := o.client
	o.Op.Acquire.InvokedNS = c.Clock.Now()
	c.invoked(&o.Op)
	defer c.returned(&o.Op)
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	lease, err := c.Locker.TryLock(ctx, key, ttl)
	o.Op.Acquire.ReturnedNS, o.Op.Acquire.Result = c.Clock.Now(), acquireResult(err)
	o.Op.CutOff = !o.Op.Answered() && lock.Expired(ctx)
	if err != nil {
		return nil, err
	}
	o.Lease, o.Op.Token = lease, lease.Token()
	if d := lock.LeaseTime(lease); d > 0 {
		o.Op.TTLNS = int64(d)
	}
	if alive := lease.Alive(); alive != nil {
		o.stopWatching = context.AfterFunc(alive, func() { o.notified.CompareAndSwap(0, c.Clock.Now()) })
	}
	return o, nil
}

func (o *observer) Read(ctx context.Context, id int64, token uint64) (order ledger.Order, err error) {
	if !o.at(BeforeRead) {
		return order, errAbandoned
	}
	o.Op.Read, err = o.ledgerStep(ctx, func() (result string, err error) {
		if order, err = o.client.Guard.Read(ctx, id, token); order.Paid {
			return history.Paid, err
		}
		return history.Unpaid, err
	})
	return order, err
}

func (o *observer) CreateIntent(ctx context.Context, order int64) (intent string, err error) {
	o.Op.CreateIntent, err = o.step(ctx, provider.Kind, func() (_ string, err error) {
		intent, err = o.client.Intents.CreateIntent(ctx, order)
		return history.Created, err
	})
	return intent, err
}

func (o *observer) StoreIntent(ctx context.Context, order int64, intent string) (stored string, err error) {
	o.Op.StoreIntent, err = o.ledgerStep(ctx, func() (_ string, err error) {
		stored, err = o.client.Intents.StoreIntent(ctx, order, intent)
		return history.Stored, err
	})
	return stored, err
}

func (o *observer) pay(ctx context.Context, order ledger.Order) (err error) {
	if !o.at(BeforePay) {
		return errAbandoned
	}
	o.Op.Pay, err = o.step(ctx, provider.Kind, func() (string, error) {
		return history.Paid, o.client.Pay(ctx, order, o.latency)
	})
	if err == nil && !o.at(BeforeWrite) {
		return errAbandoned
	}
	return err
}

func (o *observer) Charge(ctx context.Context, order ledger.Order, token uint64) (outcome ledger.Outcome, err error) {
	intact := !o.lost(ctx)
	if !o.at(AfterCheck) {
		return 0, errAbandoned
	}
	if intact && o.checked {
		ctx = context.WithoutCancel(ctx)
	}
	o.Op.Charge, err = o.ledgerStep(ctx, func() (result string, err error) {
		outcome, err = o.client.Guard.Charge(ctx, order, token)
		return outcome.String(), err
	})
	return outcome, err
}

func (o *observer) Unlock(ctx context.Context) error {
	o.at(AfterWrite)
	if o.release != nil {
		ctx = o.release
	}
	o.client.releasing(o.Op.Order)
	if o.stopWatching != nil {
		o.stopWatching()
	}
	step := &history.Step{InvokedNS: o.client.Clock.Now(), Result: history.Released}
	err := o.Lease.Unlock(ctx)
	step.ReturnedNS = o.client.Clock.Now()
	switch {
	case errors.Is(err, lock.ErrLost):
		step.Result = history.Lost
	case err != nil:
		step.Result = lock.Kind(err)
	}
	o.Op.Release, o.Op.NotifiedNS = step, o.notified.Load()
	return err
}

// lost reports whether the job knows that its lock is lost.
func (o *observer) lost(held context.Context) bool {
	if !errors.Is(context.Cause(held), lock.ErrLost) {
		return false
	}
	o.notified.CompareAndSwap(0, o.client.Clock.Now()) // in case the AfterFunc has not run yet
	return true
}

// ledgerStep is like step, for an operation on the ledger. It returns no step if there is no ledger.
func (o *observer) ledgerStep(held context.Context, do func() (result string, err error)) (*history.Step, error) {
	if !o.client.Settings.Ledger {
		_, err := do()
		return nil, err
	}
	return o.step(held, ledger.Kind, do)
}

// step runs do and records it as a step of the job. If it was canceled because the lock was lost, its result is
// Lost. If it failed, or a transaction's outcome is unknown, the result is the error's kind.
func (o *observer) step(held context.Context, kind func(error) string,
	do func() (string, error)) (*history.Step, error) {
	now := o.client.Clock.Now()
	if o.lost(held) {
		return &history.Step{InvokedNS: now, ReturnedNS: now, Result: history.Lost, Skipped: true}, lock.ErrLost
	}
	result, err := do()
	switch {
	case err == nil:
	case errors.Is(err, ledger.ErrStale):
		result = history.Stale
	case errors.Is(err, ledger.ErrClaimed):
		result = history.Claimed
	case errors.Is(err, provider.ErrInProgress):
		result = history.InProgress
	case o.lost(held) && (errors.Is(err, context.Canceled) || errors.Is(err, lock.ErrLost)) &&
		!errors.Is(err, ledger.ErrUnresolved):
		result = history.Lost
	default:
		result = kind(err)
	}
	return &history.Step{InvokedNS: now, ReturnedNS: o.client.Clock.Now(), Result: result}, err
}

func acquireResult(err error) string {
	switch {
	case err == nil:
		return history.Granted
	case errors.Is(err, lock.ErrHeld):
		return history.Held
	case errors.Is(err, lock.ErrUnreplicated):
		return history.Unreplicated
	}
	return lock.Kind(err)
}
