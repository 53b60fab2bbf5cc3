package lock

import (
	"context"
	"errors"
	"fmt"
	"time"

	"lockcost/workloads/pool"
)

// ErrMint means that the lock was released again because no token could be issued.
var ErrMint = errors.New("no fencing token for the lock")

// ErrNotExclusive means that a preflight check was granted the same lock twice.
var ErrNotExclusive = errors.New("the lock excludes nobody")

// ErrUnsafeRelease means that a preflight check saw a client release another holder's lock.
var ErrUnsafeRelease = errors.New("the release does not check the owner")

// Class is a category of errors. Besides the constants, a service may use its own error
// codes, such as Redis's "readonly". The values appear in stored results.
type Class string

// The classes that several services share.
const (
	Timeout     Class = "timeout"
	Connection  Class = "connection"  // broken or refused
	Unavailable Class = "unavailable" // no server was ready for the request
	NoAuth      Class = "noauth"
	NoPerm      Class = "noperm"
	ErrorReply  Class = "error" // any other error from the server

	// Kind reports these classes without the name of the service.
	Canceled    Class = "canceled"
	SessionLost Class = "session-lost" // the attempt had no session, or its session expired
	Other       Class = "other"
)

// Error is a classified error.
type Error struct {
	Service string // such as "redis"; may be empty
	Class   Class
	Err     error
}

func (e *Error) Error() string { return e.Err.Error() }
func (e *Error) Unwrap() error { return e.Err }

// ClassOf returns the class of an error from a Locker or Lease, or "" for nil. If the
// cleanup after an error failed too, it describes the original error.
func ClassOf(err error) Class {
	_, class := classify(err)
	return class
}

// Kind returns a short, stable name for counting an error: its service and its class, such
// as redis-timeout, or only its class, such as held. It returns "" for nil.
func Kind(err error) string {
	service, class := classify(err)
	if service == "" || class == Canceled || class == SessionLost || class == Other {
		return string(class)
	}
	return service + "-" + string(class)
}

func classify(err error) (service string, class Class) {
	typed := (*Error)(nil)
	switch {
	case err == nil:
		return "", ""
	case errors.Is(err, ErrHeld):
		return "", "held"
	case errors.Is(err, ErrUnreplicated):
		return "", "unreplicated"
	case errors.Is(err, ErrMint):
		return "", "mint"
	case errors.Is(err, ErrLost):
		return "", "lost"
	case errors.Is(err, ErrClosed):
		return "", "closed"
	case errors.Is(err, pool.ErrTimeout):
		return "pool", Timeout
	case errors.As(err, &typed):
		return typed.Service, typed.Class
	case errors.Is(err, context.Canceled):
		return "", Canceled
	case errors.Is(err, context.DeadlineExceeded):
		return "", Timeout
	}
	return "", Other
}

// Classified reports whether err already has a class, which a service must then leave as it is.
func Classified(err error) bool {
	service, class := classify(err)
	return service != "" || class != Other && class != Timeout && class != Canceled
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
