package redis

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"lockcost/workloads/lock"
)

// extendScript resets the TTL of a lock that we still own. It never reacquires a lost
// lock.
var extendScript = newScript(`
if redis.call('GET', KEYS[1]) == ARGV[1] then
	return redis.call('PEXPIRE', KEYS[1], ARGV[2])
end
return 0`)

// A lease is renewed renewalsPerLease times per TTL. A failed renewal is retried
// retriesPerRenewal times per renewal interval.
const (
	renewalsPerLease  = 3
	retriesPerRenewal = 10
)

// WatchdogOptions configures a Watchdog.
type WatchdogOptions struct {
	// Notify cancels Lease.Alive when a renewal finds the lock lost, or when the lease expires
	// by the client's clock. Without it, renewals stop silently, as in Redisson.
	Notify bool
}

// Watchdog is the lock of NewSetNX with lease renewal: it extends the lease every TTL/3
// until the lock is released, as Redisson does with its lockWatchdogTimeout of 30 s
// (https://redisson.pro/docs/configuration/).
//
// It prevents a lock from expiring under a slow holder. It does not help if a
// failover has lost the lock, or if the lock expired while the holder's process
// was stopped. The next renewal notices that, up to a third of the lease later.
//
// Renewals use the client's connections, and wait for a free one like all
// callers.
type Watchdog struct {
	locker *Locker
	notify bool
	alive  context.Context // canceled by Close
	cancel context.CancelCauseFunc
}

var _ lock.Locker = (*Watchdog)(nil)

// NewWatchdog returns a locker that uses client's connections. Close it before
// you close the client.
func NewWatchdog(client *Client, options WatchdogOptions) *Watchdog {
	w := &Watchdog{locker: &Locker{client: client}, notify: options.Notify}
	w.alive, w.cancel = context.WithCancelCause(context.Background())
	return w
}

// Close stops all renewals. Locks that are still held will expire, so their Alive contexts are canceled.
func (w *Watchdog) Close() error {
	w.cancel(fmt.Errorf("%w: its watchdog was closed", lock.ErrLost))
	return nil
}

// TryLock makes one round trip. Each renewal takes another.
func (w *Watchdog) TryLock(ctx context.Context, key string, ttl time.Duration) (lock.Lease, error) {
	if w.alive.Err() != nil {
		return nil, fmt.Errorf("locking %s: %w", key, lock.ErrClosed)
	}
	start := time.Now() // before the request, so that our expiry is not later than the server's
	granted, err := w.locker.TryLock(ctx, key, ttl)
	if err != nil {
		return nil, err
	}
	l := &watchedLease{lease: granted.(*lease), watchdog: w, ttl: ttl, cancel: func(error) {}}
	if w.notify {
		l.alive, l.cancel = context.WithCancelCause(w.alive)
	}
	l.next = time.AfterFunc(math.MaxInt64, l.renew) // the timer must not fire before l.next is set
	l.renewedAt(start)
	return l, nil
}

// watchedLease is a lease that is renewed. A timer avoids one goroutine per held lock.
type watchedLease struct {
	*lease
	watchdog *Watchdog
	ttl      time.Duration
	alive    context.Context // nil without Notify
	cancel   context.CancelCauseFunc

	next     *time.Timer // the next renewal
	expires  time.Time   // by the local clock; only renewals use it, one at a time
	released atomic.Bool
}

// renewedAt schedules the next renewal, after a successful request that was sent at start.
func (l *watchedLease) renewedAt(start time.Time) {
	l.expires = start.Add(l.ttl)
	l.next.Reset(time.Until(start.Add(l.ttl / renewalsPerLease)))
}

// Alive returns a context that is canceled with cause ErrLost when the lock is lost, and otherwise by Unlock. It
// returns nil unless WatchdogOptions.Notify is set.
func (l *watchedLease) Alive() context.Context { return l.alive }

// Unlock stops the renewals and releases the lock. A renewal in flight is harmless, because
// it checks the owner.
func (l *watchedLease) Unlock(ctx context.Context) error {
	l.released.Store(true)
	l.next.Stop()
	err := l.lease.Unlock(ctx)
	l.cancel(err)
	return err
}

// renew extends the lease and schedules the next renewal. It never reacquires a lost lock.
func (l *watchedLease) renew() {
	w := l.watchdog
	if w.alive.Err() != nil || l.released.Load() {
		return
	}
	start, deadline := time.Now(), l.expires
	if earliest := start.Add(l.ttl / renewalsPerLease); !w.notify && deadline.Before(earliest) {
		deadline = earliest // the server may still have the lock, and no holder awaits a notification
	}
	ctx, cancel := context.WithDeadline(context.Background(), deadline)
	defer cancel()
	switch found, err := l.extend(ctx); {
	case l.released.Load(): // Unlock may have deleted the key
	case found:
		l.renewedAt(start)
	case err == nil:
		l.cancel(lock.ErrLost)
	case errors.Is(err, redis.ErrClosed) || !time.Now().Before(l.expires):
		l.cancel(fmt.Errorf("%w: lease expired after renewal failed: %w", lock.ErrLost, err))
	default:
		backoff := max(l.ttl/renewalsPerLease/retriesPerRenewal, time.Millisecond)
		l.next.Reset(min(backoff, time.Until(l.expires))) // notify the holder no later than the expiry
	}
}

// extend renews the lease in one round trip and reports whether it was still held.
func (l *watchedLease) extend(ctx context.Context) (found bool, err error) {
	c := l.client
	n, err := c.enter(ctx, l.key)
	if err != nil {
		return false, err
	}
	defer n.leave()
	ttlMS, _ := milliseconds(l.ttl) // TryLock has checked it
	cmd, err := c.eval(ctx, l.key, nil, extendScript, 1, l.key, l.owner, ttlMS)
	return cmd.Val() == int64(1), err
}
