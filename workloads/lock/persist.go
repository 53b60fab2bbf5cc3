package lock

import (
	"context"
	"errors"
	"math/rand/v2"
	"strings"
	"time"
)

// The pauses of Persist between two attempts.
const (
	minBackoff = time.Millisecond
	maxBackoff = 64 * time.Millisecond
)

// retryingLocker repeats its attempts.
type retryingLocker struct {
	locker  Locker
	timeout time.Duration
}

// Retry returns a locker that tries again while another holder has the lock,
// until timeout has passed or the context ends. A Queuer waits in its service's
// queue instead. Otherwise the pauses are random, up to a limit that doubles
// from 1 to 64 ms ("full jitter"), so that waiting clients do not all try at
// the same time. Each attempt costs locker's round trips.
func Retry(locker Locker, timeout time.Duration) Locker {
	if queuer, ok := locker.(Queuer); ok {
		return queuingLocker{queuer: queuer, timeout: timeout}
	}
	return retryingLocker{locker: locker, timeout: timeout}
}

// queuingLocker waits in its service's own queue.
type queuingLocker struct {
	queuer  Queuer
	timeout time.Duration
}

// TryLock waits for at most the timeout.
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
	for backoff := minBackoff; ; backoff = min(2*backoff, maxBackoff) {
		lease, err := p.locker.TryLock(ctx, key, ttl)
		if held && interrupted(ctx, err) {
			return nil, HeldUntil(err)
		}
		held = errors.Is(err, ErrHeld)
		wait := rand.N(backoff)
		if !held || time.Now().Add(wait).After(until) {
			return lease, err
		}
		select {
		case <-ctx.Done():
			return nil, HeldUntil(context.Cause(ctx))
		case <-time.After(wait):
		}
	}
}

// interrupted tells whether an attempt failed only because ctx ended. That is not
// so if the attempt could not be undone, because then the server does not
// answer.
func interrupted(ctx context.Context, err error) bool {
	var cleanup *cleanupError
	if err == nil || !Expired(ctx) || errors.As(err, &cleanup) {
		return false
	}
	kind := Kind(err)
	return strings.HasSuffix(kind, "timeout") || kind == "canceled" || err == context.Cause(ctx)
}
