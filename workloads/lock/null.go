package lock

import (
	"context"
	"time"
)

// Null grants every lock without doing anything. It measures the overhead of the benchmark
// loop.
type Null struct{}

var _ Locker = Null{}

// TryLock always grants.
func (Null) TryLock(context.Context, string, time.Duration) (Lease, error) {
	return nullLease{}, nil
}

type nullLease struct{}

func (nullLease) Token() uint64                { return 0 }
func (nullLease) Alive() context.Context       { return nil }
func (nullLease) Unlock(context.Context) error { return nil }
