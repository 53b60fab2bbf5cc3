package session

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"lockcost/env/poll"
	"lockcost/workloads/lock"
)

var errSessionGone = errors.New("session expired on the server")

// Backend is a lock service with sessions.
type Backend struct {
	Name string // for messages, such as "etcd at 10.0.0.5:2379"
	// Open opens another session.
	Open func(ctx context.Context) (Session, error)
	// MayHaveWritten reports whether a failed request may have been executed, or
	// may still be executed later.
	MayHaveWritten func(err error) bool
	// Classify wraps a service error with its kind.
	Classify func(err error) error
	// SessionGone reports whether an error says that the session has ended.
	SessionGone func(err error) bool
}

// Client takes locks with one session at a time. It opens another when the
// session ends.
type Client struct {
	Backend
	*manager
	entries atomic.Uint64
	undoing chan struct{} // semaphore that limits concurrent rollbacks
}

var _ lock.Queuer = (*Client)(nil)

// New returns a client whose first session is already open.
func New(first Session, s Backend) *Client {
	return &Client{Backend: s, manager: startManager(first, s.Open), undoing: make(chan struct{}, maxUndos)}
}

// TryLock makes one attempt. It ignores the ttl, because the lock ends with the
// client's session.
//
// If a reply is lost, TryLock rolls the attempt back. If ctx or the ResolveTimeout ends
// first, the rollback continues in the background for as long as the session lives.
func (c *Client) TryLock(ctx context.Context, key string, _ time.Duration) (lock.Lease, error) {
	return c.acquire(ctx, key, true)
}

// Lock waits in the lock's queue. If the service stops answering, we keep our
// place for as long as the session lives.
func (c *Client) Lock(ctx context.Context, key string, _ time.Duration) (lock.Lease, error) {
	return c.acquire(ctx, key, false)
}

// enqueue adds an entry to the lock's queue, and returns it once it is first and so holds the lock. If ifEmpty is
// set, it returns ErrHeld instead of waiting for other entries.
func (c *Client) enqueue(ctx context.Context, key string, ifEmpty bool) (Entry, error) {
	if err := ctx.Err(); err != nil {
		return nil, context.Cause(ctx)
	}
	if key == "" {
		return nil, errors.New("empty lock key")
	}
	s, err := c.Session(ctx)
	if err != nil {
		return nil, c.wrapError(key, err)
	}
	e := s.Entry(key, c.entries.Add(1))
	reqCtx, cancel := context.WithTimeout(ctx, DialTimeout)
	defer cancel()
	first, err := e.Enqueue(reqCtx, ifEmpty)
	switch {
	case errors.Is(err, lock.ErrHeld):
		return nil, err
	case err != nil:
		return nil, c.abandon(ctx, key, e, err, c.MayHaveWritten(err))
	case first:
		return e, nil
	case !ifEmpty:
		return e, c.wait(ctx, key, e)
	}
	before, err := e.Predecessor(reqCtx)
	switch {
	case err != nil:
		return nil, c.abandon(ctx, key, e, err, true)
	case before == "":
		return e, nil
	}
	if err := e.Dequeue(reqCtx); err != nil && !errors.Is(err, ErrEntryGone) {
		c.startUndo(e)
	}
	return nil, lock.ErrHeld
}

// retryInterval is the delay between requests to an unresponsive service.
const retryInterval = 100 * time.Millisecond

// wait returns when our entry is the first. If it returns an error, our entry
// has left the queue.
func (c *Client) wait(ctx context.Context, key string, e Entry) error {
	for {
		reqCtx, cancel := context.WithTimeout(ctx, DialTimeout)
		before, err := e.Predecessor(reqCtx)
		cancel()
		switch {
		case e.Expired(), errors.Is(err, ErrEntryGone), ctx.Err() != nil:
			if ctx.Err() != nil {
				err = lock.HeldUntil(context.Cause(ctx))
			}
			return c.abandon(ctx, key, e, err, true)
		case err == nil && before == "":
			return nil
		case err == nil:
			watchCtx, cancel := context.WithTimeout(ctx, DialTimeout) // a paused server sends no events
			stop := context.AfterFunc(e.Alive(), cancel)
			e.Watch(watchCtx, before)
			stop()
			cancel()
		case !c.MayHaveWritten(err): // a permanent error
			return c.abandon(ctx, key, e, err, true)
		default:
			_ = poll.Sleep(ctx, retryInterval)
		}
	}
}

// acquire returns the lease, unless the session has ended or the caller has
// given up meanwhile.
func (c *Client) acquire(ctx context.Context, key string, ifEmpty bool) (lock.Lease, error) {
	e, err := c.enqueue(ctx, key, ifEmpty)
	if err != nil {
		return nil, err
	}
	if e.Expired() || ctx.Err() != nil {
		return nil, c.abandon(ctx, key, e, context.Cause(ctx), true)
	}
	return &lease{Entry: e, client: c, key: key}, nil
}

// abandon undoes a failed attempt, if its entry may exist, and returns the error to
// report.
func (c *Client) abandon(ctx context.Context, key string, e Entry, cause error, mayExist bool) error {
	if c.SessionGone(cause) {
		e.Expire(errSessionGone)
	}
	if e.Expired() {
		return c.wrapError(key, e.AttemptError())
	}
	failure := (*lock.Error)(nil)
	if classified := errors.As(cause, &failure) || errors.Is(cause, lock.ErrHeld); !classified {
		cause = c.Classify(cause)
	}
	if mayExist && !c.undo(ctx, e) && !lock.Expired(ctx) {
		cause = lock.WithCleanupError(cause,
			fmt.Errorf("not rolled back within %v; retrying in the background", ResolveTimeout))
	}
	return c.wrapError(key, cause)
}

// undo reports whether the entry was removed within ResolveTimeout and before ctx was
// done.
func (c *Client) undo(ctx context.Context, e Entry) bool {
	ctx, cancel := context.WithTimeout(ctx, ResolveTimeout)
	defer cancel()
	select {
	case <-c.startUndo(e):
		return true
	case <-ctx.Done():
		return false
	}
}

const (
	maxUndos       = 64 // concurrent rollbacks; an outage leaves thousands of entries
	minUndoBackoff = 5 * time.Millisecond
	maxUndoBackoff = 250 * time.Millisecond
)

// startUndo retries e.Undo in the background. The channel is closed when that has succeeded
// or the session has ended.
func (c *Client) startUndo(e Entry) <-chan struct{} {
	gone := make(chan struct{})
	go func() {
		defer close(gone)
		for backoff := minUndoBackoff; !c.tryUndo(e, backoff); {
			backoff = min(2*backoff, maxUndoBackoff)
		}
	}()
	return gone
}

// tryUndo makes one attempt to remove the entry, and reports whether it is gone. After a failure it sleeps for
// backoff while it still holds its slot in c.undoing, which limits the rate of requests to a failing service. It
// then frees the slot, so that other entries get a turn.
func (c *Client) tryUndo(e Entry, backoff time.Duration) bool {
	c.undoing <- struct{}{}
	defer func() { <-c.undoing }()
	if e.Expired() {
		return true
	}
	ctx, cancel := context.WithTimeout(e.Alive(), ResolveTimeout)
	defer cancel()
	err := e.Undo(ctx)
	if c.SessionGone(err) {
		e.Expire(errSessionGone)
	}
	if err != nil {
		_ = poll.Sleep(e.Alive(), backoff)
	}
	return err == nil
}

func (c *Client) wrapError(key string, err error) error {
	return fmt.Errorf("locking %s on %s: %w", key, c.Name, err)
}

// lease is a granted lock.
type lease struct {
	Entry
	client *Client
	key    string
}

// Unlock takes one round trip. It returns ErrLost if the session has expired or the entry
// is gone. After a lost reply it retries for ResolveTimeout and then in the background; a
// missing entry then counts as success, because the first request may have deleted it.
func (l *lease) Unlock(ctx context.Context) error {
	c := l.client
	if l.Expired() {
		return lock.ErrLost
	}
	parent, timeout := ctx, DialTimeout
	if lock.Expired(ctx) {
		parent, timeout = context.WithoutCancel(ctx), ResolveTimeout
	}
	reqCtx, cancel := context.WithTimeout(parent, timeout)
	defer cancel()
	err := l.Dequeue(reqCtx)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, ErrEntryGone), c.SessionGone(err):
		return lock.ErrLost
	case c.undo(context.WithoutCancel(ctx), l.Entry) && !l.Expired():
		return nil
	case l.Expired():
		return lock.ErrLost
	}
	return fmt.Errorf("unlocking %s on %s (retrying in the background): %w", l.key, c.Name, c.Classify(err))
}
