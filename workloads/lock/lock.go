// Package lock defines the interfaces of distributed locks. Each subpackage implements
// them for one service, and knows nothing about the ledger or the measurements.
package lock

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// Locker acquires locks.
type Locker interface {
	// TryLock makes one attempt to lock key for ttl. It returns ErrHeld, ErrUnreplicated or
	// another error if the lock was not acquired. An attempt with an unknown outcome is rolled
	// back if the service is reachable.
	TryLock(ctx context.Context, key string, ttl time.Duration) (Lease, error)
}

// Lease is a lock that was granted.
type Lease interface {
	// Token returns the fencing token. It is greater than those of all earlier
	// grants, as long as its source keeps its data. It is 0 if the locker has
	// no tokens.
	Token() uint64
	// Alive returns a context that is canceled with cause ErrLost when the locker detects the
	// loss of the lock, which may be long after it happened. It returns nil if the locker does
	// not monitor its leases.
	Alive() context.Context
	// Unlock releases the lock if it is still ours. Otherwise it returns
	// ErrLost and does not touch another holder's lock.
	Unlock(ctx context.Context) error
}

// Queuer is a Locker whose service has its own queue for waiting clients.
type Queuer interface {
	Locker
	// Lock waits until the lock is granted or ctx ends. If ctx ends, it leaves
	// the queue and returns ErrHeld joined with the context's error. Its other
	// errors are those of TryLock. If the client's session ends while it waits,
	// it does not get the lock.
	Lock(ctx context.Context, key string, ttl time.Duration) (Lease, error)
}

// Hold returns a child of parent that is canceled by done, or with cause ErrLost when the
// locker detects that lease is lost.
func Hold(parent context.Context, lease Lease) (ctx context.Context, done func()) {
	ctx, cancel := context.WithCancelCause(parent)
	alive := lease.Alive()
	if alive == nil {
		return ctx, func() { cancel(nil) }
	}
	stop := context.AfterFunc(alive, func() { cancel(context.Cause(alive)) })
	return ctx, func() { stop(); cancel(nil) }
}

// LeaseTime returns how long a lease lasts without renewal, if its locker decides that
// instead of the caller. Otherwise it returns 0.
func LeaseTime(lease Lease) time.Duration {
	if l, ok := lease.(interface{ LeaseTime() time.Duration }); ok {
		return l.LeaseTime()
	}
	return 0
}

// Errors that callers can act on.
var (
	// ErrHeld means that another client holds the lock.
	ErrHeld = errors.New("lock is held by another client")
	// ErrUnreplicated means that too few replicas acknowledged the lock in time, so it was
	// rolled back.
	ErrUnreplicated = errors.New("lock was not acknowledged by enough replicas")
	// ErrUnsupported means that the server's version or configuration rules out the locker.
	ErrUnsupported = errors.New("not supported by the server")
	// ErrLost means that the lock expired, disappeared or changed owner while it was held.
	ErrLost = errors.New("lock was lost")
	// ErrClosed means that the locker has been closed.
	ErrClosed = errors.New("the locker is closed")
)

// Unsupportedf formats an error that matches ErrUnsupported.
func Unsupportedf(format string, args ...any) error {
	return unsupportedError(fmt.Sprintf(format, args...))
}

type unsupportedError string

func (e unsupportedError) Error() string { return string(e) }
func (e unsupportedError) Unwrap() error { return ErrUnsupported }
