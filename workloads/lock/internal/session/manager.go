package session

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"lockcost/env/poll"
	"lockcost/workloads/lock"
)

// manager maintains one session and replaces it in the background when it expires.
type manager struct {
	open   func(context.Context) (Session, error)
	cancel context.CancelFunc
	lost   atomic.Int64 // number of expired sessions

	mu      sync.Mutex
	current Session
	failure error         // why the last session could not be opened
	changed chan struct{} // closed when current has been replaced
	done    chan struct{} // closed when run has returned
}

const (
	minReopenBackoff = 20 * time.Millisecond
	maxReopenBackoff = time.Second
)

// startManager manages the session first, and those that replace it, until Stop is called.
func startManager(first Session, open func(context.Context) (Session, error)) *manager {
	ctx, cancel := context.WithCancel(context.Background())
	m := &manager{open: open, cancel: cancel, current: first, changed: make(chan struct{}), done: make(chan struct{})}
	go m.run(ctx)
	return m
}

func (m *manager) run(ctx context.Context) {
	defer close(m.done)
	for {
		select {
		case <-ctx.Done():
			return
		case <-m.current.Alive().Done(): // only this goroutine replaces current
			m.lost.Add(1)
		}
		for backoff := minReopenBackoff; !m.replace(ctx); backoff = min(2*backoff, maxReopenBackoff) {
			_ = poll.Sleep(ctx, backoff)
			if ctx.Err() != nil {
				return
			}
		}
	}
}

// replace tries to open a session and reports whether it succeeded.
func (m *manager) replace(ctx context.Context) bool {
	next, err := m.open(ctx)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.failure = err
	if err != nil {
		return false
	}
	m.current = next
	close(m.changed)
	m.changed = make(chan struct{})
	return true
}

// Session returns the current session. If it is being replaced, Session waits for the new
// one, for at most the DialTimeout.
func (m *manager) Session(ctx context.Context) (Session, error) {
	current, changed, _ := m.state()
	if !current.Expired() {
		return current, nil
	}
	ctx, cancel := context.WithTimeout(ctx, DialTimeout)
	defer cancel()
	for {
		select {
		case <-changed:
		case <-m.done:
			return nil, lock.ErrClosed
		case <-ctx.Done():
			_, _, failure := m.state()
			return nil, noSessionError(ctx, failure)
		}
		if current, changed, _ = m.state(); !current.Expired() {
			return current, nil
		}
	}
}

// SessionsLost returns the number of sessions that have expired.
func (m *manager) SessionsLost() int64 { return m.lost.Load() }

// Stop ends the current session and returns it. alive reports whether it was still alive.
func (m *manager) Stop() (last Session, alive bool) {
	m.cancel()
	<-m.done // so that it opens no other session
	alive = !m.current.Expired()
	m.current.Expire(lock.ErrClosed)
	return m.current, alive
}

func (m *manager) state() (current Session, changed <-chan struct{}, failure error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.current, m.changed, m.failure
}

// noSessionError is the error for an attempt that timed out waiting for a new session.
func noSessionError(ctx context.Context, failure error) error {
	if errors.Is(ctx.Err(), context.Canceled) {
		return context.Cause(ctx)
	}
	err := fmt.Errorf("session expired and is not yet reestablished: %w", cmp.Or(failure, ctx.Err()))
	return &lock.Error{Class: lock.SessionLost, Err: err}
}
