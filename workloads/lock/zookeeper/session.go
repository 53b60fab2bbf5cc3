package zookeeper

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/go-zookeeper/zk"

	"lockcost/workloads/lock/internal/session"
)

var openACL = zk.WorldACL(zk.PermAll)

// connection is one session with the library's connection for it.
//
// The library reconnects within a session and silently replaces an expired one. Unlike
// Curator, it never reports expiry while disconnected. So the session also expires by the
// local clock, and the zk.Conn is then closed so that no request runs in a later session.
type connection struct {
	*session.Lifetime
	root   string // parent of all znodes
	seed   string // random; the first part of each attempt's GUID
	count  func() // called for each request
	conn   *zk.Conn
	closed chan struct{} // closed when conn has been closed

	mu        sync.Mutex    // protects the fields below
	connected chan struct{} // closed while there is a connection
	dialErr   error         // why there is no connection
}

// nopLogger discards the library's log, which only repeats its errors.
type nopLogger struct{}

func (nopLogger) Printf(string, ...any) {}

// handleEvent tracks the state of the connection and the session. It must not block, because the library calls it
// synchronously.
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
		s.Expire(errors.New("ZooKeeper session expired"))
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

// awaitConnected waits for a connection. Otherwise the library would buffer requests and
// send them long after the caller has given up.
func (s *connection) awaitConnected(ctx context.Context) error {
	s.mu.Lock()
	connected := s.connected
	s.mu.Unlock()
	if isClosed(connected) {
		return nil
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

func (s *connection) setDialError(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dialErr = err
}

// closeOnExpiry closes the connection once the session has expired. That also ends the session on the servers, if
// they still have it.
func (s *connection) closeOnExpiry() {
	<-s.Alive().Done()
	s.conn.Close()
	close(s.closed)
}

// keepAlive renews s.Lifetime each time a write reaches a quorum. A write needs a quorum even if it fails, so it
// deletes a znode that does not exist. Pings would prove nothing, because a partitioned follower still answers
// them, and a deposed leader even answers sync for a few ticks. The local expiry is still slightly inexact,
// because the leader may hear from a client half a tick late, and rounds the timeout up to a whole tick.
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
			s.Expire(errors.New("ZooKeeper session expired"))
		}
		select {
		case <-s.Alive().Done():
			return
		case <-ticker.C:
		}
	}
}

// await calls f once there is a connection.
func await[T any](ctx context.Context, s *connection, f func() (T, error)) (value T, err error) {
	if err := s.awaitConnected(ctx); err != nil {
		return value, err
	}
	return withContext(ctx, f)
}

// withContext waits for f or for ctx. If ctx is done first, f continues in the background.
func withContext[T any](ctx context.Context, f func() (T, error)) (value T, err error) {
	select {
	case o := <-async(f):
		return o.value, o.err
	case <-ctx.Done():
		return value, context.Cause(ctx)
	}
}

type result[T any] struct {
	value T
	err   error
}

// async calls f in a new goroutine.
func async[T any](f func() (T, error)) <-chan result[T] {
	done := make(chan result[T], 1)
	go func() {
		value, err := f()
		done <- result[T]{value, err}
	}()
	return done
}

func (s *connection) children(ctx context.Context, path string) ([]string, error) {
	return await(ctx, s, func() ([]string, error) {
		children, _, err := s.conn.Children(path)
		return children, err
	})
}

func (s *connection) delete(ctx context.Context, path string) error {
	_, err := await(ctx, s, func() (struct{}, error) { return struct{}{}, s.conn.Delete(path, -1) })
	return err
}
