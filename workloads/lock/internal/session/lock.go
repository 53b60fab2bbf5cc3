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
	Over() bool
	Ended() error // the error for an attempt whose session ended before the lock was granted
	Lose(why error)
	// Entry prepares a new entry in a lock's queue. It sends nothing. number is
	// different for each entry of this client.
	Entry(key string, number uint64) Entry
}

// Entry is an attempt's entry in a lock's queue. It disappears with its
// session.
type Entry interface {
	Session
	// Enter creates the entry. first tells that our entry is known to be the
	// first, so that we hold the lock; otherwise Before must be asked. With
	// alone, Enter may return ErrHeld without creating an entry if there are
	// others.
	Enter(ctx context.Context, alone bool) (first bool, err error)
	// Before returns the entry just before ours, or "" if ours is the first. It
	// returns ErrThrownOut if ours is gone.
	Before(ctx context.Context) (string, error)
	// Watch returns when that entry is gone, or when there is another reason to
	// call Before again.
	Watch(ctx context.Context, before string)
	// Leave deletes the entry. It returns ErrThrownOut if the entry is gone.
	Leave(ctx context.Context) error
	// Token returns a number that is greater for each later entry. It is known
	// when the entry is the first.
	Token() uint64
}

// ErrThrownOut: our entry is gone. Either the session has ended and we do not
// know it yet, or somebody deleted the entry.
var ErrThrownOut error = &lock.Error{Kind: lock.KindSessionLost, Err: errors.New("our entry in the queue is gone, so the session has ended")}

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
	Undo  func(ctx context.Context, some []Entry) []error
	Batch int
	// MayHaveWritten tells whether a failed request may have been executed, or
	// may still be executed later.
	MayHaveWritten func(err error) bool
	// Failure adds the kind to an error of the service.
	Failure func(err error) error
	// SessionGone tells whether an error says that the session has ended.
	SessionGone func(err error) bool
}

// Client takes locks with one session at a time. It opens another when the
// session ends.
type Client struct {
	Service
	entries atomic.Uint64
	keeper  *keeper
	undoer  *undoer
	closing context.Context
	close   context.CancelFunc
}

var _ lock.Queuer = (*Client)(nil)

// New returns a client whose first session is already open.
func New(first Session, s Service) *Client {
	c := &Client{Service: s}
	c.closing, c.close = context.WithCancel(context.Background())
	c.keeper = keep(c.closing, first, s.Open)
	c.undoer = startUndoer(c.closing, s.Batch, s.Undo)
	return c
}

// Session returns the current session. If it is being replaced, Session waits
// for the new one.
func (c *Client) Session(ctx context.Context) (Session, error) {
	return c.keeper.get(ctx)
}

// SessionsLost returns how many sessions have ended. Each one ends with all
// locks that it held.
func (c *Client) SessionsLost() int64 { return c.keeper.lost.Load() }

// Stop ends the current session and returns it. alive tells whether it was
// still alive.
func (c *Client) Stop() (last Session, alive bool) {
	c.close()
	<-c.keeper.done // so that it opens no other session
	<-c.undoer.done
	last, _, _ = c.keeper.state()
	alive = !last.Over()
	last.Lose(lock.ErrClosed)
	return last, alive
}

// Bounded returns ctx with the limit for one request.
func (c *Client) Bounded(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, DialTimeout)
}

// later returns a context for cleaning up after ctx.
func (c *Client) later(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), ResolveTimeout)
}

// TryLock makes one attempt. It ignores the ttl, because the lock ends with the
// client's session.
//
// If a reply is lost, TryLock undoes what may have been written before it
// returns. If ctx ends or the ResolveTimeout is over first, it returns earlier,
// and the undoing continues in the background for as long as the session lives.
func (c *Client) TryLock(ctx context.Context, key string, _ time.Duration) (lock.Lease, error) {
	e, err := c.enter(ctx, key, true)
	if err != nil {
		return nil, err
	}
	return c.granted(ctx, key, e)
}

// Lock waits in the lock's queue. If the service stops answering, we keep our
// place for as long as the session lives.
func (c *Client) Lock(ctx context.Context, key string, _ time.Duration) (lock.Lease, error) {
	e, err := c.enter(ctx, key, false)
	if err != nil {
		return nil, err
	}
	return c.granted(ctx, key, e)
}

// enter returns an entry that is the first in its queue.
func (c *Client) enter(ctx context.Context, key string, alone bool) (Entry, error) {
	if err := ctx.Err(); err != nil {
		return nil, context.Cause(ctx)
	}
	if key == "" {
		return nil, errors.New("an empty key cannot be locked")
	}
	s, err := c.Session(ctx)
	if err != nil {
		return nil, c.failed(key, err)
	}
	e := s.Entry(key, c.entries.Add(1))
	bounded, cancel := c.Bounded(ctx)
	defer cancel()
	first, err := e.Enter(bounded, alone)
	switch {
	case err == lock.ErrHeld:
		return nil, err
	case err != nil:
		return nil, c.abandon(ctx, key, e, err, c.MayHaveWritten(err))
	case first:
		return e, nil
	case !alone:
		return e, c.wait(ctx, key, e)
	}
	before, err := e.Before(bounded)
	switch {
	case err != nil:
		return nil, c.abandon(ctx, key, e, err, true)
	case before == "":
		return e, nil
	}
	if err := e.Leave(bounded); err != nil && !errors.Is(err, ErrThrownOut) {
		c.undoer.add(e)
	}
	return nil, lock.ErrHeld
}

// requeuePause is the pause between two requests to a service that does not
// answer.
const requeuePause = 100 * time.Millisecond

// wait returns when our entry is the first. If it returns an error, our entry
// has left the queue.
func (c *Client) wait(ctx context.Context, key string, e Entry) error {
	for {
		bounded, cancel := c.Bounded(ctx)
		before, err := e.Before(bounded)
		cancel()
		switch {
		case e.Over(), errors.Is(err, ErrThrownOut), ctx.Err() != nil:
			if ctx.Err() != nil {
				err = lock.HeldUntil(context.Cause(ctx))
			}
			return c.abandon(ctx, key, e, err, true)
		case err == nil && before == "":
			return nil
		case err == nil:
			watching, cancel := context.WithTimeout(ctx, DialTimeout) // a stopped server never reports anything
			stop := context.AfterFunc(e.Alive(), cancel)
			e.Watch(watching, before)
			stop()
			cancel()
		case !c.MayHaveWritten(err): // refused, and would be refused again
			return c.abandon(ctx, key, e, err, true)
		default:
			Pause(ctx, requeuePause)
		}
	}
}

// granted returns the lease, unless the session has ended or the caller has
// given up meanwhile.
func (c *Client) granted(ctx context.Context, key string, e Entry) (lock.Lease, error) {
	if e.Over() || ctx.Err() != nil {
		return nil, c.abandon(ctx, key, e, context.Cause(ctx), true)
	}
	return &lease{Entry: e, client: c, key: key}, nil
}

// abandon undoes an attempt that failed with cause, and returns the error to
// report. made tells whether there may be an entry. If the session has ended,
// there is nothing to undo.
func (c *Client) abandon(ctx context.Context, key string, e Entry, cause error, made bool) error {
	if c.SessionGone(cause) {
		e.Lose(errors.New("the service says so"))
	}
	if e.Over() {
		return c.failed(key, e.Ended())
	}
	own := (*lock.Error)(nil)
	if named := errors.As(cause, &own) || errors.Is(cause, lock.ErrHeld); !named {
		cause = c.Failure(cause)
	}
	if made && !c.undo(ctx, e) && !lock.Expired(ctx) {
		cause = lock.WithCleanupError(cause, fmt.Errorf("it could not be undone within %v, and is tried again as long as its session lasts", ResolveTimeout))
	}
	return c.failed(key, cause)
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

// failed adds the lock and the service to the error of a failed attempt.
func (c *Client) failed(key string, err error) error {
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
	if l.Over() {
		return lock.ErrLost
	}
	bound := c.Bounded
	if lock.Expired(ctx) {
		bound = c.later
	}
	leaving, cancel := bound(ctx)
	err := l.Leave(leaving)
	cancel()
	resolving, cancel := c.later(ctx)
	defer cancel()
	switch {
	case err == nil:
		return nil
	case errors.Is(err, ErrThrownOut), c.SessionGone(err):
		return lock.ErrLost
	case c.undo(resolving, l.Entry) && !l.Over():
		return nil
	case l.Over():
		return lock.ErrLost
	}
	return fmt.Errorf("unlocking %s on %s, which is tried again as long as its session lasts: %w", l.key, c.Name, c.Failure(err))
}

// Pause waits for d, or until ctx ends.
func Pause(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
