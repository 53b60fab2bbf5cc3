package redis_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"lockcost/workloads/lock"
)

// queue implements Queuer by polling.
type queue struct {
	lock.Locker
	attempts, queued atomic.Int64
}

func (q *queue) TryLock(ctx context.Context, key string, ttl time.Duration) (lock.Lease, error) {
	q.attempts.Add(1)
	return q.Locker.TryLock(ctx, key, ttl)
}

func (q *queue) Lock(ctx context.Context, key string, ttl time.Duration) (lock.Lease, error) {
	q.queued.Add(1)
	return lock.Retry(q.Locker, time.Hour).TryLock(ctx, key, ttl)
}

func TestRetry_UsesQueuer(t *testing.T) {
	t.Parallel()
	_, w, holder, key := contended(t)
	q := &queue{Locker: w.Locker}
	const timeout = 500 * time.Millisecond // at least one attempt must finish
	_, err := lock.Retry(q, timeout).TryLock(t.Context(), key, time.Minute)
	wantHeld(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	_, err = lock.Retry(q, time.Hour).TryLock(ctx, key, time.Minute)
	wantHeld(t, err)
	time.AfterFunc(20*time.Millisecond, func() {
		if err := holder.Unlock(context.Background()); err != nil {
			t.Error(err)
		}
	})
	lease := must(lock.Retry(q, testTimeout).TryLock(t.Context(), key, time.Minute))(t)
	if err := lease.Unlock(t.Context()); err != nil {
		t.Error(err)
	}
	if n, tries := q.queued.Load(), q.attempts.Load(); n != 3 || tries != 0 {
		t.Errorf("queued %d times and tried %d times, want 3 and none", n, tries)
	}
}
