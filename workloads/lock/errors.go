package lock

import (
	"context"
	"errors"
	"fmt"
	"time"

	"lockcost/workloads/pool"
)

// Error is an error with the kind under which it is counted, a short name that starts with
// the service's name, such as "redis-timeout".
type Error struct {
	Kind string
	Err  error
}

func (e *Error) Error() string { return e.Err.Error() }
func (e *Error) Unwrap() error { return e.Err }

// KindSessionLost is the kind of an attempt that had no session, or whose session expired.
const KindSessionLost = "session-lost"

// Kind returns a short, stable name for counting an error from a Locker or Lease: held,
// unreplicated, lost, mint, closed, pool-timeout, canceled, timeout, the kind of an
// [Error], or other. It returns "" for nil.
//
// If the cleanup after an error failed too, Kind describes the original error.
func Kind(err error) string {
	typed := (*Error)(nil)
	switch {
	case err == nil:
		return ""
	case errors.Is(err, ErrHeld):
		return "held"
	case errors.Is(err, ErrUnreplicated):
		return "unreplicated"
	case errors.Is(err, ErrMint):
		return "mint"
	case errors.Is(err, ErrLost):
		return "lost"
	case errors.Is(err, ErrClosed):
		return "closed"
	case errors.Is(err, pool.ErrTimeout):
		return "pool-timeout"
	case errors.As(err, &typed):
		return typed.Kind
	case errors.Is(err, context.Canceled):
		return "canceled"
	case errors.Is(err, context.DeadlineExceeded):
		return "timeout"
	}
	return "other"
}

type cleanupError struct{ cause, cleanup error }

// WithCleanupError wraps cause together with the error from cleaning up after it.
func WithCleanupError(cause, cleanup error) error { return &cleanupError{cause, cleanup} }

func (e *cleanupError) Error() string   { return e.cause.Error() + "; then " + e.cleanup.Error() }
func (e *cleanupError) Unwrap() []error { return []error{e.cause, e.cleanup} }

// Cause strips the errors added by [WithCleanupError].
func Cause(err error) error {
	for wrapped := (*cleanupError)(nil); errors.As(err, &wrapped); {
		err = wrapped.cause
	}
	return err
}

// Expired reports whether ctx is done or past its deadline. A connection with the same
// deadline can time out before ctx.Err is set.
func Expired(ctx context.Context) bool {
	deadline, ok := ctx.Deadline()
	return ctx.Err() != nil || ok && !time.Now().Before(deadline)
}

// HeldUntil returns an ErrHeld that wraps the reason why the caller stopped waiting.
func HeldUntil(cause error) error { return fmt.Errorf("%w: %w", ErrHeld, cause) }
