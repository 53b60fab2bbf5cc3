package lock

import (
	"context"
	"time"
)

// Null grants every lock and does nothing. It shows the cost of the loop around
// a lock.
type Null struct{}

var _ Locker = Null{}

// TryLock always grants.
func (Null) TryLock(context.Context, string, time.Duration) (Lease, error) {
	return nullLease{}, nil
}

// nullLease is a lease without a lock.
type nullLease struct{}

func (nullLease) Token() uint64                { return 0 }
func (nullLease) Alive() context.Context       { return nil }
func (nullLease) Unlock(context.Context) error { return nil }
