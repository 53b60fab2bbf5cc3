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
	AttemptError() error // the error for an attempt whose session ended before the lock was granted
	Expire(reason error)
	// Entry prepares a new entry in a lock's queue. It sends nothing. number is
	// different for each entry of this client.
	Entry(key string, number uint64) Entry
}

// Entry is an attempt's entry in a lock's queue. It disappears with its
// session.
type Entry interface {
	Session
	// Enqueue creates the entry. first tells that our entry is known to be the
	// first, so that we hold the lock; otherwise Before must be asked. With
	// alone, Enter may return ErrHeld without creating an entry if there are
	// others.
	Enqueue(ctx context.Context, ifEmpty bool) (first bool, err error)
	// Predecessor returns the entry just before ours, or "" if ours is the first. It
	// returns ErrEntryGone if ours is gone.
	Predecessor(ctx context.Context) (string, error)
	// Watch returns when that entry is gone, or when there is another reason to
	// call Before again.
	Watch(ctx context.Context, before string)
	// Dequeue deletes the entry. It returns ErrEntryGone if the entry is gone.
	Dequeue(ctx context.Context) error
	// Token returns a number that is greater for each later entry. It is known
	// when the entry is the first.
	Token() uint64
}

// ErrEntryGone: our entry is gone. Either the session has ended and we do not
// know it yet, or somebody deleted the entry.
var ErrEntryGone error = &lock.Error{Kind: lock.KindSessionLost, Err: errors.New("our entry in the queue is gone, so the session has ended")}

const (
	DefaultTTL = 10 * time.Second // of a session
	// DialTimeout limits the opening of a session, and each request whose
	// context does not end earlier.
	DialTimeout = 5 * time.Second
	// ResolveTimeout limits the extra time for undoing a request whose reply
	// was lost. This time is available even if the request's context is over.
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
	// MayHaveWritten tells whether a failed request may have been executed, or
	// may still be executed later.
	MayHaveWritten func(err error) bool
	// Classify adds the kind to an error of the service.
	Classify func(err error) error
	// SessionGone tells whether an error says that the session has ended.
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

// SessionsLost returns how many sessions have ended. Each one ends with all
// locks that it held.
func (c *Client) SessionsLost() int64 { return c.manager.lost.Load() }

// Stop ends the current session and returns it. alive tells whether it was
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

// RequestContext returns ctx with the limit for one request.
func (c *Client) RequestContext(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, DialTimeout)
}

// cleanupContext returns a context for cleaning up after ctx.
func (c *Client) cleanupContext(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), ResolveTimeout)
}

// TryLock makes one attempt. It ignores the ttl, because the lock ends with the
// client's session.
//
// If a reply is lost, TryLock undoes what may have been written before it
// returns. If ctx ends or the ResolveTimeout is over first, it returns earlier,
// and the undoing continues in the background for as long as the session lives.
func (c *Client) TryLock(ctx context.Context, key string, _ time.Duration) (lock.Lease, error) {
	e, err := c.acquire(ctx, key, true)
	if err != nil {
		return nil, err
	}
	return c.granted(ctx, key, e)
}

// Lock waits in the lock's queue. If the service stops answering, we keep our
// place for as long as the session lives.
func (c *Client) Lock(ctx context.Context, key string, _ time.Duration) (lock.Lease, error) {
	e, err := c.acquire(ctx, key, false)
	if err != nil {
		return nil, err
	}
	return c.granted(ctx, key, e)
}

// acquire returns an entry that is the first in its queue.
func (c *Client) acquire(ctx context.Context, key string, ifEmpty bool) (Entry, error) {
	if err := ctx.Err(); err != nil {
		return nil, context.Cause(ctx)
	}
	if key == "" {
		return nil, errors.New("an empty key cannot be locked")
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
	case err == lock.ErrHeld:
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

// retryInterval is the pause between two requests to a service that does not
// answer.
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
			watchCtx, cancel := context.WithTimeout(ctx, DialTimeout) // a stopped server never reports anything
			stop := context.AfterFunc(e.Alive(), cancel)
			e.Watch(watchCtx, before)
			stop()
			cancel()
		case !c.MayHaveWritten(err): // refused, and would be refused again
			return c.abandon(ctx, key, e, err, true)
		default:
			Sleep(ctx, retryInterval)
		}
	}
}

// granted returns the lease, unless the session has ended or the caller has
// given up meanwhile.
func (c *Client) granted(ctx context.Context, key string, e Entry) (lock.Lease, error) {
	if e.Expired() || ctx.Err() != nil {
		return nil, c.abandon(ctx, key, e, context.Cause(ctx), true)
	}
	return &lease{Entry: e, client: c, key: key}, nil
}

// abandon undoes an attempt that failed with cause, and returns the error to
// report. made tells whether there may be an entry. If the session has ended,
// there is nothing to undo.
func (c *Client) abandon(ctx context.Context, key string, e Entry, cause error, mayExist bool) error {
	if c.SessionGone(cause) {
		e.Expire(errors.New("the service says so"))
	}
	if e.Expired() {
		return c.wrapError(key, e.AttemptError())
	}
	failure := (*lock.Error)(nil)
	if classified := errors.As(cause, &failure) || errors.Is(cause, lock.ErrHeld); !classified {
		cause = c.Classify(cause)
	}
	if mayExist && !c.undo(ctx, e) && !lock.Expired(ctx) {
		cause = lock.WithCleanupError(cause, fmt.Errorf("it could not be undone within %v, and is tried again as long as its session lasts", ResolveTimeout))
	}
	return c.wrapError(key, cause)
}

// undo undoes an entry. It tells whether that was done within the
// ResolveTimeout and before ctx ended.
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

// wrapError adds the lock and the service to the error of a failed attempt.
func (c *Client) wrapError(key string, err error) error {
	return fmt.Errorf("locking %s on %s: %w", key, c.Name, err)
}

// lease is a granted lock.
type lease struct {
	Entry
	client *Client
	key    string
}

// Unlock makes one round trip. It returns ErrLost if the session is over or our
// entry is gone. If the reply is lost, it tries again within the client's
// ResolveTimeout. If the entry is gone then, that is no ErrLost, because our
// first attempt may have deleted it. If even that fails, it continues in the
// background.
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
	return fmt.Errorf("unlocking %s on %s, which is tried again as long as its session lasts: %w", l.key, c.Name, c.Classify(err))
}

// Sleep waits for d, or until ctx ends.
func Sleep(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
