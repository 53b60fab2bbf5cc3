// Package pool limits how many connections are in use at once, and measures how
// long each operation waits for one.
//
// Client libraries report only the total wait. With a Semaphore of the same size in front
// of the library's pool, callers block only on the Semaphore, where each wait can be
// timed.
package pool

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"
)

// ErrTimeout means that the context was done before a connection became available. Nothing
// was sent.
var ErrTimeout = errors.New("connection pool timeout")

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

// Semaphore is a counting semaphore that records how long callers wait.
type Semaphore struct {
	slots  chan struct{}
	waited atomic.Int64 // nanoseconds, total of all callers
}

// NewSemaphore returns a semaphore with max(size, 1) slots.
func NewSemaphore(size int) *Semaphore {
	return &Semaphore{slots: make(chan struct{}, max(size, 1))}
}

// Size returns the number of slots.
func (s *Semaphore) Size() int { return cap(s.slots) }

// Waited returns the total time that callers have waited.
func (s *Semaphore) Waited() time.Duration { return time.Duration(s.waited.Load()) }

// Acquire waits for a slot and adds the wait to the trace in ctx. If ctx is done first,
// the error wraps ErrTimeout and the context's cause.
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

// Release returns a slot.
func (s *Semaphore) Release() { <-s.slots }

// fillConcurrency limits concurrent dials to a server. Overflowing its listen backlog costs a
// one-second SYN retransmission, PostgreSQL forks for each connection, and a Sentinel
// client looks up the primary for each.
const fillConcurrency = 32

// dialSlots maps the name of a server to a semaphore of size fillConcurrency. All pools share it, because parallel
// trials would otherwise queue hundreds of logins at one ledger, and time out as if it had reached a limit.
var dialSlots sync.Map

// fillTimeout limits the opening of one connection. At their limit, poolers such as pgpool2
// and HAProxy accept a connection and then do not answer.
const fillTimeout = 5 * time.Second

// ErrLimit means that a server accepted only some of a pool's connections.
var ErrLimit = errors.New("it or a proxy in front of it limits connections")

// Server is what the errors of Fill say about a server.
type Server struct {
	Name string
	// Owned means that lockcost has started it. The user can then neither raise its limit nor set --max-connections.
	Owned bool
}

// Fill opens all n connections of a pool to a server, so that none is dialed during a measurement. open checks
// out one connection. Fill holds them all until the last is open, so that the pool cannot reuse one. If only some
// connections can be opened, it returns an ErrLimit.
func Fill(ctx context.Context, server Server, n int, open func(context.Context) (release func(), err error)) error {
	releases := make([]func(), n)
	timedOut, err := openMissing(ctx, server.Name, releases, fillConcurrency, open)
	if timedOut && ctx.Err() == nil {
		// Logins that share a busy CPU time out too. Only a limit also stops one that comes alone.
		_, err = openMissing(ctx, server.Name, releases, 1, open)
	}
	opened := 0
	for _, release := range releases {
		if release != nil {
			opened++
			release()
		}
	}
	switch {
	case err == nil:
		return nil
	case errors.Is(err, syscall.EMFILE):
		return fmt.Errorf("opening %d connections to %s: %w on this machine; raise ulimit -n",
			n, server.Name, syscall.EMFILE)
	case opened == 0 || ctx.Err() != nil:
		return fmt.Errorf("opening %d connections to %s: %w", n, server.Name, err)
	}
	const usable = 16 // a smaller budget is too small for the default paths
	advice := fmt.Sprint("; raise that limit, or try --max-connections ", max(opened/2, min(opened, usable)))
	if server.Owned {
		advice = ", or this machine is too busy"
	}
	// The cause is not wrapped: callers would take it for a server that is down.
	return fmt.Errorf("%s served only %d of %d connections (%s): %w%s",
		server.Name, opened, n, err.Error(), ErrLimit, advice)
}

// openMissing opens a connection for each element of releases that is nil, and stores its release function there. It
// begins no further connection after an error, and reports whether any has run into fillTimeout.
func openMissing(
	ctx context.Context, server string, releases []func(), concurrency int, open func(context.Context) (func(), error),
) (timedOut bool, _ error) {
	entry, _ := dialSlots.LoadOrStore(server, semaphore.NewWeighted(fillConcurrency))
	slots := entry.(*semaphore.Weighted)
	group, failed := errgroup.WithContext(ctx)
	group.SetLimit(concurrency)
	var late atomic.Bool
	for i := range releases {
		if releases[i] != nil {
			continue
		}
		group.Go(func() (err error) {
			if slots.Acquire(failed, 1) != nil {
				return context.Cause(failed)
			}
			defer slots.Release(1)
			deadline := time.Now().Add(fillTimeout)
			ctx, cancel := context.WithDeadline(ctx, deadline)
			defer cancel()
			if releases[i], err = open(ctx); err != nil && !time.Now().Before(deadline) {
				late.Store(true)
			}
			return err
		})
	}
	err := group.Wait()
	return late.Load(), err
}
