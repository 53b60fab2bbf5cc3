package lock

import (
	"context"
	"time"
)

// Null grants every lock without doing anything. It measures the overhead of the benchmark
// loop.
type Null struct{}

// TryLock always grants.
func (Null) TryLock(context.Context, string, time.Duration) (Lease, error) {
	return nullLease{}, nil
}

// BareLease can be embedded in a Lease that has no token and is not monitored.
type BareLease struct{}

func (BareLease) Token() uint64          { return 0 }
func (BareLease) Alive() context.Context { return nil }

type nullLease struct{ BareLease }

func (nullLease) Unlock(context.Context) error { return nil }
