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

// countingLocker counts attempts and calls a hook after each.
type countingLocker struct {
	lock.Locker
	attempts     atomic.Int64
	afterAttempt func(attempt int64, err error) // may be nil
}

func (w *countingLocker) TryLock(ctx context.Context, key string, ttl time.Duration) (lock.Lease, error) {
	n := w.attempts.Add(1)
	lease, err := w.Locker.TryLock(ctx, key, ttl)
	if w.afterAttempt != nil {
		w.afterAttempt(n, err)
	}
	return lease, err
}

// contended returns a locker and a key that is already locked.
func contended(t *testing.T) (s *server, w *countingLocker, holder lock.Lease, key string) {
	t.Helper()
	s = start(t, env.Spec{})
	locker := redis.NewSetNX(s.open(t, redis.Config{ResolveTimeout: testTimeout}))
	key = prefix + t.Name()
	return s, &countingLocker{Locker: locker}, must(locker.TryLock(t.Context(), key, time.Hour))(t), key
}

func wantHeld(t *testing.T, err error) {
	t.Helper()
	if !errors.Is(err, lock.ErrHeld) || lock.Kind(err) != "held" {
		t.Errorf("got %v (%s), want ErrHeld", err, lock.Kind(err))
	}
}

func TestRetry_AcquiresAfterRelease(t *testing.T) {
	_, w, holder, key := contended(t)
	w.afterAttempt = func(attempt int64, _ error) {
		if attempt == 3 {
			if err := holder.Unlock(t.Context()); err != nil {
				t.Error(err)
			}
		}
	}
	lease, err := lock.Retry(w, testTimeout).TryLock(t.Context(), key, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	if n := w.attempts.Load(); n != 4 {
		t.Errorf("got %d attempts, want 4: the lock was released after 3", n)
	}
	if err := lease.Unlock(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestRetry_Timeout(t *testing.T) {
	_, w, _, key := contended(t)
	for _, timeout := range []time.Duration{0, 20 * time.Millisecond} {
		_, err := lock.Retry(w, timeout).TryLock(t.Context(), key, time.Minute)
		wantHeld(t, err)
	}
}

func TestRetry_ContextDone(t *testing.T) {
	_, w, _, key := contended(t)
	t.Run("deadline", func(t *testing.T) {
		for range 20 { // expire both between and during attempts
			before := w.attempts.Load()
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
			_, err := lock.Retry(w, time.Hour).TryLock(ctx, key, time.Minute)
			cancel()
			if err != nil && !errors.Is(err, lock.ErrHeld) && w.attempts.Load() == before+1 {
				continue // the first attempt timed out
			}
			wantHeld(t, err)
		}
	})
	for name, cause := range map[string]error{"canceled": context.Canceled,
		"canceled for a reason": errors.New("the driver stops")} {
		t.Run(name, func(t *testing.T) {
			before := w.attempts.Load()
			ctx, cancel := context.WithCancelCause(t.Context())
			w.afterAttempt = func(attempt int64, _ error) {
				if attempt == before+3 {
					cancel(cause)
				}
			}
			_, err := lock.Retry(w, time.Hour).TryLock(ctx, key, time.Minute)
			wantHeld(t, err)
			if !errors.Is(err, cause) {
				t.Errorf("got %v, want it to wrap the cause", err)
			}
		})
	}
}

// A timeout from a paused server must not be reported as ErrHeld.
func TestRetry_UnresponsiveServer(t *testing.T) {
	s, _, _, key := contended(t)
	client := s.open(t, redis.Config{
		Redis:          env.Redis{Primary: s.Redis.Primary},
		PoolSize:       1,
		ResolveTimeout: 10 * time.Millisecond,
	})
	w := &countingLocker{Locker: redis.NewSetNX(client)}
	// On a busy machine the deadline may pass before a second attempt is on its way.
	eventually(t, "a retry times out on the paused server", func() bool {
		before := w.attempts.Load()
		w.afterAttempt = func(attempt int64, _ error) {
			if attempt == before+1 {
				noError(t, s.Faults.Pause("primary"))
			}
		}
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		_, err := lock.Retry(w, time.Hour).TryLock(ctx, key, time.Minute)
		noError(t, s.Faults.Resume("primary"))
		return w.attempts.Load() > before+1 && lock.Kind(err) == "redis-timeout"
	})
}

func TestRetry_OnlyRetriesErrHeld(t *testing.T) {
	s := start(t, env.Spec{})
	w := &countingLocker{Locker: redis.NewFencing(s.open(t, redis.Config{}), prefix)}
	noError(t, s.raw.Set(t.Context(), redis.CounterKey(prefix), "not a number", 0).Err())
	_, err := lock.Retry(w, time.Hour).TryLock(t.Context(), prefix+t.Name(), time.Minute)
	if kind := lock.Kind(err); kind != "redis-error" || w.attempts.Load() != 1 {
		t.Errorf("got %v (%s) after %d attempts, want redis-error after 1", err, kind, w.attempts.Load())
	}
}
