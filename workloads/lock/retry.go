package lock

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"lockcost/env/poll"
)

// Backoff returns the pause after a failed attempt, counted from 0: exponential from 1 to 64 ms,
// with full jitter (Brooker, "Exponential Backoff And Jitter", 2015).
func Backoff(attempt int) time.Duration { return rand.N(time.Millisecond << min(attempt, 6)) }

type retryingLocker struct {
	locker  Locker
	timeout time.Duration
	pause   func(attempt int) time.Duration // the pause after an attempt, counted from 0
}

// Retry returns a locker that retries on ErrHeld until timeout elapses or the context is
// done. It pauses as Backoff says. A Queuer waits in its service's queue instead.
func Retry(locker Locker, timeout time.Duration) Locker {
	if queuer, ok := locker.(Queuer); ok {
		return queuingLocker{queuer: queuer, timeout: timeout}
	}
	return retryingLocker{locker, timeout, Backoff}
}

// Poll is like Retry, but sleeps between two attempts for a uniformly distributed time from
// shortest to longest.
func Poll(locker Locker, timeout, shortest, longest time.Duration) Locker {
	return retryingLocker{locker, timeout, func(int) time.Duration { return shortest + rand.N(longest-shortest+1) }}
}

type queuingLocker struct {
	queuer  Queuer
	timeout time.Duration
}

func (q queuingLocker) TryLock(ctx context.Context, key string, ttl time.Duration) (Lease, error) {
	ctx, cancel := context.WithTimeout(ctx, q.timeout)
	defer cancel()
	return q.queuer.Lock(ctx, key, ttl)
}

// TryLock returns ErrHeld when the timeout has passed. If the context ends
// first and the lock was held until then, it returns ErrHeld joined with the
// context's error. It returns any other error at once.
func (p retryingLocker) TryLock(ctx context.Context, key string, ttl time.Duration) (Lease, error) {
	until := time.Now().Add(p.timeout)
	if deadline, ok := ctx.Deadline(); ok && deadline.Before(until) {
		until = deadline
	}
	held := false
	for attempt := 0; ; attempt++ {
		lease, err := p.locker.TryLock(ctx, key, ttl)
		if held && interrupted(ctx, err) {
			return nil, HeldUntil(err)
		}
		held = errors.Is(err, ErrHeld)
		wait := p.pause(attempt)
		if !held || time.Now().Add(wait).After(until) {
			return lease, err
		}
		if poll.Sleep(ctx, wait) != nil {
			return nil, HeldUntil(context.Cause(ctx))
		}
	}
}

// interrupted reports whether an attempt failed only because ctx ended. If its rollback
// failed too, the server is unresponsive, which must not be reported as ErrHeld.
func interrupted(ctx context.Context, err error) bool {
	var cleanup *cleanupError
	if err == nil || !Expired(ctx) || errors.As(err, &cleanup) {
		return false
	}
	class := ClassOf(err)
	//nolint:errorlint // only the bare cause, not a failure that wraps it
	return class == Timeout || class == Canceled || err == context.Cause(ctx)
}
