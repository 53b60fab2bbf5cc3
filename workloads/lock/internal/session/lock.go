package session

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"lockcost/workloads/lock"
)

// Session is one session with a service.
type Session interface {
	Alive() context.Context // ends with the session
	Expired() bool
	AttemptError() error // see Lifetime.AttemptError
	Expire(reason error)
	// Entry prepares a new entry in a lock's queue. It sends nothing. number is
	// different for each entry of this client.
	Entry(key string, number uint64) Entry
}

// Entry is an attempt's entry in a lock's queue. It disappears with its
// session.
type Entry interface {
	Session
	// Enqueue creates the entry. first reports that it is known to hold the lock; otherwise
	// call Predecessor. With ifEmpty, Enqueue may return ErrHeld instead of joining a
	// non-empty queue.
	Enqueue(ctx context.Context, ifEmpty bool) (first bool, err error)
	// Predecessor returns the preceding entry, "" if this one is first, or ErrEntryGone.
	Predecessor(ctx context.Context) (string, error)
	// Watch blocks until the given entry is deleted. It may return spuriously.
	Watch(ctx context.Context, before string)
	// Dequeue deletes the entry or returns ErrEntryGone.
	Dequeue(ctx context.Context) error
	// Token returns the fencing token. It is valid once the entry is first.
	Token() uint64
}

// ErrEntryGone means that the entry was deleted or expired with its session.
var ErrEntryGone error = &lock.Error{Class: lock.SessionLost, Err: errors.New("queue entry expired or was deleted")}

const (
	DefaultTTL = 10 * time.Second // session TTL
	// DialTimeout limits the opening of a session, and each request whose
	// context does not end earlier.
	DialTimeout = 5 * time.Second
	// ResolveTimeout limits the rollback of a request whose reply was lost. It applies even after the
	// request's context is done.
	ResolveTimeout = time.Second
)

// Service is a lock service with sessions.
type Service struct {
	Name string // with its servers, for messages: etcd at 10.0.0.5:2379
	// Open opens another session.
	Open func(ctx context.Context) (Session, error)
	// Undo deletes entries, at most Batch at once. It also makes sure that a
	// delayed request cannot create them later. It returns an error for each
	// entry; those with an error are tried again.
	Undo  func(ctx context.Context, entries []Entry) []error
	Batch int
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
	Service
	entries atomic.Uint64
	manager *manager
	undoer  *undoer
	closing context.Context
	close   context.CancelFunc
}

var _ lock.Queuer = (*Client)(nil)

// New returns a client whose first session is already open.
func New(first Session, s Service) *Client {
	c := &Client{Service: s}
	c.closing, c.close = context.WithCancel(context.Background())
	c.manager = startManager(c.closing, first, s.Open)
	c.undoer = startUndoer(c.closing, s.Batch, s.Undo)
	return c
}

// Session returns the current session. If it is being replaced, Session waits
// for the new one.
func (c *Client) Session(ctx context.Context) (Session, error) {
	return c.manager.get(ctx)
}

// SessionsLost returns the number of sessions that have expired.
func (c *Client) SessionsLost() int64 { return c.manager.lost.Load() }

// Stop ends the current session and returns it. alive reports whether it was
// still alive.
func (c *Client) Stop() (last Session, alive bool) {
	c.close()
	<-c.manager.done // so that it opens no other session
	<-c.undoer.done
	last, _, _ = c.manager.state()
	alive = !last.Expired()
	last.Expire(lock.ErrClosed)
	return last, alive
}

// RequestContext limits ctx to the timeout of one request.
func (c *Client) RequestContext(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, DialTimeout)
}

// cleanupContext returns a short-lived context that survives the cancellation of ctx.
func (c *Client) cleanupContext(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), ResolveTimeout)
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

// enqueue returns an entry that is first in its queue.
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
	reqCtx, cancel := c.RequestContext(ctx)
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
		c.undoer.add(e)
	}
	return nil, lock.ErrHeld
}

// retryInterval is the delay between requests to an unresponsive service.
const retryInterval = 100 * time.Millisecond

// wait returns when our entry is the first. If it returns an error, our entry
// has left the queue.
func (c *Client) wait(ctx context.Context, key string, e Entry) error {
	for {
		reqCtx, cancel := c.RequestContext(ctx)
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
			Sleep(ctx, retryInterval)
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
		e.Expire(errors.New("session expired on the server"))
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
	case <-c.undoer.add(e):
		return true
	case <-ctx.Done():
		return false
	}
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
	newContext := c.RequestContext
	if lock.Expired(ctx) {
		newContext = c.cleanupContext
	}
	reqCtx, cancel := newContext(ctx)
	err := l.Dequeue(reqCtx)
	cancel()
	undoCtx, cancel := c.cleanupContext(ctx)
	defer cancel()
	switch {
	case err == nil:
		return nil
	case errors.Is(err, ErrEntryGone), c.SessionGone(err):
		return lock.ErrLost
	case c.undo(undoCtx, l.Entry) && !l.Expired():
		return nil
	case l.Expired():
		return lock.ErrLost
	}
	return fmt.Errorf("unlocking %s on %s (retrying in the background): %w", l.key, c.Name, c.Classify(err))
}

// Sleep waits for d or until ctx is done.
func Sleep(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
