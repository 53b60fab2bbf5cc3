package zookeeper

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/go-zookeeper/zk"

	"lockcost/workloads/lock"
	"lockcost/workloads/lock/internal/session"
)

// connection is one session with the library's connection for it.
//
// If the connection breaks, the library connects to another server and keeps
// the session. If a server says that the session has expired, the library opens
// a new one on the same zk.Conn. But until it can connect again, it never
// reports that the session must have expired, as Curator does (LOST, when
// SUSPENDED has lasted for the session timeout). So we also end the session by
// our own clock. And we close the zk.Conn when its session has ended, so that
// no request can reach another session.
type connection struct {
	*session.Lifetime
	client *Client
	conn   *zk.Conn
	closed chan struct{} // closed when conn is

	mu        sync.Mutex    // protects the fields below
	connected chan struct{} // closed while there is a connection
	dialErr   error         // why there is no connection
}

// openSession opens a session. It takes at most session.DialTimeout.
func (c *Client) openSession(ctx context.Context) (session.Session, error) {
	ctx, cancel := context.WithTimeout(ctx, session.DialTimeout)
	defer cancel()
	s := &connection{
		// Until the session exists, nothing can expire.
		Lifetime:  session.NewLifetime(time.Now(), session.DialTimeout+c.config.SessionTimeout),
		client:    c,
		closed:    make(chan struct{}),
		connected: make(chan struct{}),
	}
	servers := newHostProvider(s, c.config)
	conn, _, err := zk.Connect(c.config.Servers, c.config.SessionTimeout,
		zk.WithLogger(nopLogger{}), zk.WithLogInfo(false),
		zk.WithHostProvider(servers), zk.WithDialer(servers.dial), zk.WithEventCallback(s.handleEvent))
	if err != nil {
		return nil, fmt.Errorf("ZooKeeper at %s: %w", c.name, err)
	}
	s.conn = conn
	go s.closeOnExpiry()
	if err := s.awaitConnected(ctx); err != nil {
		s.Expire(lock.ErrClosed)
		return nil, fmt.Errorf("cannot use ZooKeeper at %s: %w", c.name, classify(err))
	}
	go s.keepAlive(c.config.SessionTimeout / 6)
	return s, nil
}

// nopLogger drops the library's log, because its errors say the same.
type nopLogger struct{}

func (nopLogger) Printf(string, ...any) {}

// handleEvent handles the library's events. The library waits until it returns.
func (s *connection) handleEvent(event zk.Event) {
	if event.Type != zk.EventSession {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch event.State {
	case zk.StateHasSession:
		if !isClosed(s.connected) {
			close(s.connected)
		}
	case zk.StateExpired:
		s.Expire(errors.New("ZooKeeper says that the session has expired"))
	default:
		if isClosed(s.connected) {
			s.connected = make(chan struct{})
		}
	}
}

func isClosed(c chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// awaitConnected waits until there is a connection. Without this the library would store
// requests and send them after it has connected, long after the caller has
// given up.
func (s *connection) awaitConnected(ctx context.Context) error {
	s.mu.Lock()
	connected := s.connected
	s.mu.Unlock()
	select {
	case <-connected:
		return nil
	default:
	}
	select {
	case <-connected:
		return nil
	case <-s.Alive().Done():
		return zk.ErrSessionExpired
	case <-ctx.Done():
		s.mu.Lock()
		defer s.mu.Unlock()
		return &notConnectedError{cause: context.Cause(ctx), dialErr: s.dialErr}
	}
}

// notConnectedError means that there was no connection until a context ended, so
// nothing was sent.
type notConnectedError struct{ cause, dialErr error }

func (e *notConnectedError) Error() string {
	if e.dialErr == nil {
		return "no connection: " + e.cause.Error()
	}
	return fmt.Sprintf("no connection: %v (%v)", e.cause, e.dialErr)
}
func (e *notConnectedError) Unwrap() error { return e.cause }

// setDialError stores why there is no connection.
func (s *connection) setDialError(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dialErr = err
}

// closeOnExpiry closes the connection when the session has ended. This also tells the
// servers to end the session, if they still have it.
func (s *connection) closeOnExpiry() {
	<-s.Alive().Done()
	s.conn.Close()
	close(s.closed)
}

// keepAlive makes a majority confirm the session again and again. The library's
// pings do not do that. A server answers pings itself, even if it is cut off
// from the leader, which will soon expire the session. And a leader that has
// lost its majority still answers a sync for some ticks, while the others elect
// a new one. But a write is answered only when a majority has it. That is true
// even for a write that fails, like this one, which deletes a node that does
// not exist. A small error remains: the leader may hear of a client half a tick
// late, and rounds the timeout up to a whole tick.
func (s *connection) keepAlive(interval time.Duration) {
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		sentAt, err := await(s.Alive(), s, func() (time.Time, error) {
			sentAt := time.Now()
			return sentAt, s.conn.Delete("/lockcost%nothing", -1)
		})
		switch {
		case errors.Is(err, zk.ErrNoNode), errors.Is(err, zk.ErrNoAuth):
			s.Renew(sentAt)
		case errors.Is(err, zk.ErrSessionExpired):
			s.Expire(errors.New("ZooKeeper says that the session has expired"))
		}
		select {
		case <-s.Alive().Done():
			return
		case <-ticker.C:
		}
	}
}

// await calls f, which accepts no context, and returns early if ctx ends.
func await[T any](ctx context.Context, s *connection, f func() (T, error)) (value T, err error) {
	if err := s.awaitConnected(ctx); err != nil {
		return value, err
	}
	done := async(f)
	select {
	case o := <-done:
		return o.value, o.err
	case <-ctx.Done():
		return value, context.Cause(ctx)
	}
}

// result is the result of a request.
type result[T any] struct {
	value T
	err   error
}

// async calls f in the background.
func async[T any](f func() (T, error)) <-chan result[T] {
	done := make(chan result[T], 1)
	go func() {
		value, err := f()
		done <- result[T]{value, err}
	}()
	return done
}
