package lock

import (
	"context"
	"errors"
	"fmt"
	"time"

	"lockcost/workloads/pool"
)

// Error is an error with the kind under which it is counted. A kind is a
// short name that begins with the service's name.
type Error struct {
	Kind string
	Err  error
}

func (e *Error) Error() string { return e.Err.Error() }
func (e *Error) Unwrap() error { return e.Err }

// KindSessionLost is for attempts without a session, or whose session ended
// meanwhile.
const KindSessionLost = "session-lost"

// Kind returns a short, stable name for an error of a locker or a lease, for
// counting: held, unreplicated, lost, mint, closed, pool-timeout, canceled,
// timeout, the kind of a Failure, or other. It is "" for nil.
//
// If handling a failure failed too, Kind names the first failure.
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

// cleanupError is a failure together with a later one that happened while the
// first was handled.
type cleanupError struct{ cause, cleanup error }

// WithCleanupError joins a failure with a later one that it led to.
func WithCleanupError(cause, cleanup error) error { return &cleanupError{cause, cleanup} }

func (e *cleanupError) Error() string   { return e.cause.Error() + "; then " + e.cleanup.Error() }
func (e *cleanupError) Unwrap() []error { return []error{e.cause, e.cleanup} }

// Cause returns the first failure, without those that it led to.
func Cause(err error) error {
	for wrapped := (*cleanupError)(nil); errors.As(err, &wrapped); {
		err = wrapped.cause
	}
	return err
}

// Expired tells whether ctx's deadline has passed. A connection has the same
// deadline, and may report it before ctx does.
func Expired(ctx context.Context) bool {
	deadline, ok := ctx.Deadline()
	return ctx.Err() != nil || ok && !time.Now().Before(deadline)
}

// HeldUntil returns the error for a lock that somebody else held until the
// context ended.
func HeldUntil(cause error) error { return fmt.Errorf("%w: %w", ErrHeld, cause) }
