package redis_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/redis"
)

func TestHold_CanceledOnLoss(t *testing.T) {
	s := start(t, env.Spec{})
	watchdog := redis.NewWatchdog(s.open(t, redis.Config{}), redis.WatchdogOptions{Notify: true})
	defer watchdog.Close()
	key := prefix + t.Name()
	lease := must(watchdog.TryLock(t.Context(), key, shortLease))(t)
	ctx, done := lock.Hold(t.Context(), lease)
	defer done()
	noError(t, s.raw.Set(t.Context(), key, "another", 0).Err())
	select {
	case <-ctx.Done():
	case <-time.After(testTimeout):
		t.Fatalf("not ended within %v", testTimeout)
	}
	if cause := context.Cause(ctx); !errors.Is(cause, lock.ErrLost) {
		t.Errorf("ended with %v, want ErrLost", cause)
	}
}

func TestHold_CanceledWithParent(t *testing.T) {
	s := start(t, env.Spec{})
	client := s.open(t, redis.Config{})
	reason := errors.New("the operation is over")
	forEachWatchdog(t, client, func(t *testing.T, watchdog *redis.Watchdog, notify bool, key string) {
		lease := must(watchdog.TryLock(t.Context(), key, time.Hour))(t)
		parent, end := context.WithCancelCause(t.Context())
		ctx, done := lock.Hold(parent, lease)
		defer done()
		end(reason)
		<-ctx.Done()
		if cause := context.Cause(ctx); cause != reason {
			t.Errorf("ended with %v, want %v", cause, reason)
		}
		if err := lease.Unlock(t.Context()); err != nil {
			t.Error(err)
		}
	})
	// Guards roll back an open transaction when the context ends, whatever the lease.
	lease := must(redis.NewSetNX(client).TryLock(t.Context(), prefix+t.Name(), time.Hour))(t)
	ctx, done := lock.Hold(t.Context(), lease)
	done()
	if ctx.Err() == nil {
		t.Error("done did not end the context of an unmonitored lease")
	}
}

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
