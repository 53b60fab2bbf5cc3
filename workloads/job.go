package workloads

import (
	"context"
	"errors"
	"time"

	"lockcost/workloads/ledger"
	"lockcost/workloads/lock"
)

// Job charges an order under a lock. Every experiment but check runs this code, and
// observes it by wrapping its parts.
type Job struct {
	Locker lock.Locker
	Guard  ledger.Guard
	// Intents, unless it is nil, gives each order a payment intent before it is paid.
	Intents Intents
	// Pay calls the payment provider, or waits as long as that takes. If it fails, no charge is recorded.
	Pay func(context.Context, ledger.Order) error
	TTL time.Duration
}

// Intents gives orders their payment intents. The provider pays an intent at most once, however late it is confirmed.
type Intents interface {
	// CreateIntent asks the provider for an intent, which moves no money.
	CreateIntent(ctx context.Context, order int64) (intent string, err error)
	// StoreIntent commits an intent with an order, unless that has one, and returns the order's intent.
	StoreIntent(ctx context.Context, order int64, intent string) (stored string, err error)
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
	if j.Intents != nil && order.Intent == "" {
		created, err := j.Intents.CreateIntent(held, orderID)
		if err != nil {
			return err
		}
		// Another holder may have stored another intent, and only that one may be paid.
		if order.Intent, err = j.Intents.StoreIntent(held, orderID, created); err != nil {
			return err
		}
	}
	if err := j.Pay(held, order); err != nil {
		return err
	}
	outcome, err := j.Guard.Charge(held, order, lease.Token())
	if outcome == ledger.Stale {
		return ledger.ErrStale
	}
	return err
}
