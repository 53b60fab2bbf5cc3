package session

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"lockcost/workloads/lock"
)

// keeper has one session at a time. When a session has ended, keeper opens
// another one in the background. Only attempts that arrive meanwhile have to
// wait.
type keeper struct {
	open func(context.Context) (Session, error)
	lost atomic.Int64 // sessions that have ended

	mu      sync.Mutex
	current Session
	failure error         // why the last session could not be opened
	changed chan struct{} // closed when current has been replaced
	done    chan struct{} // closed when the keeper has stopped
}

// The pauses of a keeper after a session could not be opened.
const (
	firstReopenPause   = 20 * time.Millisecond
	longestReopenPause = time.Second
)

// keep starts with first, and opens further sessions with open until ctx ends.
func keep(ctx context.Context, first Session, open func(context.Context) (Session, error)) *keeper {
	k := &keeper{open: open, current: first, changed: make(chan struct{}), done: make(chan struct{})}
	go k.run(ctx)
	return k
}

func (k *keeper) run(ctx context.Context) {
	defer close(k.done)
	for {
		select {
		case <-ctx.Done():
			return
		case <-k.current.Alive().Done(): // only this goroutine replaces current
			k.lost.Add(1)
		}
		for pause := firstReopenPause; !k.replace(ctx); pause = min(2*pause, longestReopenPause) {
			select {
			case <-ctx.Done():
				return
			case <-time.After(pause):
			}
		}
	}
}

// replace tries to open a session and tells whether it succeeded.
func (k *keeper) replace(ctx context.Context) bool {
	next, err := k.open(ctx)
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.failure = err; err != nil {
		return false
	}
	k.current = next
	close(k.changed)
	k.changed = make(chan struct{})
	return true
}

// get returns the session. If it is just being replaced, get waits for the new
// one, for at most the DialTimeout.
func (k *keeper) get(ctx context.Context) (Session, error) {
	current, changed, _ := k.state()
	if !current.Over() {
		return current, nil
	}
	ctx, cancel := context.WithTimeout(ctx, DialTimeout)
	defer cancel()
	for {
		select {
		case <-changed:
		case <-k.done:
			return nil, lock.ErrClosed
		case <-ctx.Done():
			_, _, failure := k.state()
			return nil, noSession(ctx, failure)
		}
		if current, changed, _ = k.state(); !current.Over() {
			return current, nil
		}
	}
}

func (k *keeper) state() (current Session, changed <-chan struct{}, failure error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.current, k.changed, k.failure
}

// noSession returns the error for an attempt that found no session and did not
// get a new one in time.
func noSession(ctx context.Context, failure error) error {
	if errors.Is(ctx.Err(), context.Canceled) {
		return context.Cause(ctx)
	}
	why := "its session ended, and no other could be opened yet"
	if failure == nil {
		return &lock.Error{Kind: lock.KindSessionLost, Err: fmt.Errorf("%s: %w", why, ctx.Err())}
	}
	return &lock.Error{Kind: lock.KindSessionLost, Err: fmt.Errorf("%s: %w", why, failure)}
}
