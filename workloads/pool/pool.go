// Package pool limits how many connections are in use at once, and measures how
// long each operation waits for one.
//
// Client libraries report only the total of such waits, not the wait of each
// operation. So we put a Gate of the same size in front of the library's pool.
// Then callers wait only at the Gate, where we can measure it.
package pool

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
)

// ErrTimeout: the context ended before a connection was free. Nothing was sent.
var ErrTimeout = errors.New("no connection became free in time")

// Trace records how long one operation waited for connections. Like a
// net/http/httptrace.ClientTrace it is passed in a context. A worker creates
// the context once, and resets the trace before each operation. Only one
// goroutine may use it at a time.
type Trace struct {
	Wait time.Duration
}

type traceKey struct{}

// WithTrace returns a context whose waits are added to t.
func WithTrace(ctx context.Context, t *Trace) context.Context {
	return context.WithValue(ctx, traceKey{}, t)
}

// Semaphore lets a limited number of callers in at once.
type Semaphore struct {
	slots  chan struct{}
	waited atomic.Int64 // nanoseconds, total of all callers
}

// NewSemaphore returns a gate for size callers, at least one.
func NewSemaphore(size int) *Semaphore {
	return &Semaphore{slots: make(chan struct{}, max(size, 1))}
}

// Size returns the limit.
func (s *Semaphore) Size() int { return cap(s.slots) }

// InUse returns how many callers are in now.
func (s *Semaphore) InUse() int { return len(s.slots) }

// Waited returns the total time that callers have waited.
func (s *Semaphore) Waited() time.Duration { return time.Duration(s.waited.Load()) }

// Acquire waits for a free place and adds the wait to the trace in ctx. It fails
// only if ctx ends first, with an ErrTimeout that wraps ctx's cause.
func (s *Semaphore) Acquire(ctx context.Context) error {
	select {
	case s.slots <- struct{}{}:
		return nil
	default:
	}
	start := time.Now()
	defer func() {
		wait := time.Since(start)
		s.waited.Add(int64(wait))
		if t, ok := ctx.Value(traceKey{}).(*Trace); ok {
			t.Wait += wait
		}
	}()
	select {
	case s.slots <- struct{}{}:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("%w (all %d in use): %w", ErrTimeout, s.Size(), context.Cause(ctx))
	}
}

// Release frees the place.
func (s *Semaphore) Release() { <-s.slots }

// fillConcurrency limits how many connections are opened at the same time. A server's
// listen queue is short: MariaDB's back_log follows max_connections, and the
// kernel limits it. A connection that does not fit waits a second for the next
// SYN. PostgreSQL starts a process for each connection, and with Sentinels each
// one needs another, to ask for the primary.
const fillConcurrency = 32

// Fill opens all n connections of a pool, so that none is opened during a
// measurement. open takes one from the pool, and returns what gives it back. Fill
// holds all of them until the last is open, or the pool would reuse one. It
// returns the first failure.
func Fill(ctx context.Context, n int, open func(context.Context) (release func(), err error)) error {
	releases := make([]func(), n)
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(fillConcurrency)
	for i := range releases {
		group.Go(func() (err error) {
			releases[i], err = open(ctx)
			return err
		})
	}
	err := group.Wait()
	for _, release := range releases {
		if release != nil {
			release()
		}
	}
	return err
}
