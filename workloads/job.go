package workloads

import (
	"context"
	"errors"
	"time"

	"lockcost/workloads/ledger"
	"lockcost/workloads/lock"
)

// Job charges an order under a lock. Every experiment runs this code, and observes it by
// wrapping the Locker and the Guard.
type Job struct {
	Locker lock.Locker
	Guard  ledger.Guard
	// Pay calls the payment provider: see Session.Pay. If it fails, no charge is recorded.
	Pay func(context.Context) error
	TTL time.Duration
}

// Do locks key, charges the order if it is unpaid, and releases the lock. It returns nil if the
// order is paid by then, by this job or by another, and the release has succeeded as well.
//
// An error therefore does not mean that the order is unpaid. The release's error is joined to
// that of the work, because it may be the only sign that the lock was lost: see lock.ErrLost.
func (j Job) Do(ctx context.Context, key string, orderID int64) (err error) {
	lease, err := j.Locker.TryLock(ctx, key, j.TTL)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, lease.Unlock(ctx)) }()

	held, done := lock.Hold(ctx, lease) // canceled if the locker learns that the lock is lost
	defer done()

	order, err := j.Guard.Read(held, orderID, lease.Token())
	if err != nil || order.Paid {
		return err
	}
	if err := j.Pay(held); err != nil {
		return err
	}
	outcome, err := j.Guard.Charge(held, order, lease.Token())
	if outcome == ledger.Stale {
		return ledger.ErrStale
	}
	return err
}
