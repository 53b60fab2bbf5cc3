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
	*session.Life
	client *Client
	conn   *zk.Conn
	closed chan struct{} // closed when conn is

	link      sync.Mutex    // protects the fields below
	connected chan struct{} // closed while there is a connection
	failure   error         // why there is no connection
}

// openSession opens a session. It takes at most session.DialTimeout.
func (c *Client) openSession(ctx context.Context) (session.Session, error) {
	ctx, cancel := context.WithTimeout(ctx, session.DialTimeout)
	defer cancel()
	s := &connection{
		// Until the session exists, nothing can expire.
		Life:      session.NewLife(time.Now(), session.DialTimeout+c.config.SessionTimeout),
		client:    c,
		closed:    make(chan struct{}),
		connected: make(chan struct{}),
	}
	servers := newServers(s, c.config)
	conn, _, err := zk.Connect(c.config.Servers, c.config.SessionTimeout,
		zk.WithLogger(quiet{}), zk.WithLogInfo(false),
		zk.WithHostProvider(servers), zk.WithDialer(servers.dial), zk.WithEventCallback(s.notice))
	if err != nil {
		return nil, fmt.Errorf("ZooKeeper at %s: %w", c.name, err)
	}
	s.conn = conn
	go s.attend()
	if err := s.wait(ctx); err != nil {
		s.Lose(lock.ErrClosed)
		return nil, fmt.Errorf("cannot use ZooKeeper at %s: %w", c.name, failure(err))
	}
	go s.confirm(c.config.SessionTimeout / 6)
	return s, nil
}

// quiet drops the library's log, because its errors say the same.
type quiet struct{}

func (quiet) Printf(string, ...any) {}

// notice handles the library's events. The library waits until it returns.
func (s *connection) notice(event zk.Event) {
	if event.Type != zk.EventSession {
		return
	}
	s.link.Lock()
	defer s.link.Unlock()
	switch event.State {
	case zk.StateHasSession:
		if !isClosed(s.connected) {
			close(s.connected)
		}
	case zk.StateExpired:
		s.Lose(errors.New("ZooKeeper says that the session has expired"))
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

// wait waits until there is a connection. Without this the library would store
// requests and send them after it has connected, long after the caller has
// given up.
func (s *connection) wait(ctx context.Context) error {
	s.link.Lock()
	connected := s.connected
	s.link.Unlock()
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
		s.link.Lock()
		defer s.link.Unlock()
		return &notConnected{end: context.Cause(ctx), failure: s.failure}
	}
}

// notConnected means that there was no connection until a context ended, so
// nothing was sent.
type notConnected struct{ end, failure error }

func (e *notConnected) Error() string {
	if e.failure == nil {
		return "no connection: " + e.end.Error()
	}
	return fmt.Sprintf("no connection: %v (%v)", e.end, e.failure)
}
func (e *notConnected) Unwrap() error { return e.end }

// failed stores why there is no connection.
func (s *connection) failed(err error) {
	s.link.Lock()
	defer s.link.Unlock()
	s.failure = err
}

// attend closes the connection when the session has ended. This also tells the
// servers to end the session, if they still have it.
func (s *connection) attend() {
	<-s.Alive().Done()
	s.conn.Close()
	close(s.closed)
}

// confirm makes a majority confirm the session again and again. The library's
// pings do not do that. A server answers pings itself, even if it is cut off
// from the leader, which will soon expire the session. And a leader that has
// lost its majority still answers a sync for some ticks, while the others elect
// a new one. But a write is answered only when a majority has it. That is true
// even for a write that fails, like this one, which deletes a node that does
// not exist. A small error remains: the leader may hear of a client half a tick
// late, and rounds the timeout up to a whole tick.
func (s *connection) confirm(every time.Duration) {
	ticker := time.NewTicker(every)
	defer ticker.Stop()
	for {
		asked, err := await(s.Alive(), s, func() (time.Time, error) {
			asked := time.Now()
			return asked, s.conn.Delete("/lockcost%nothing", -1)
		})
		switch {
		case errors.Is(err, zk.ErrNoNode), errors.Is(err, zk.ErrNoAuth):
			s.Confirmed(asked)
		case errors.Is(err, zk.ErrSessionExpired):
			s.Lose(errors.New("ZooKeeper says that the session has expired"))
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
	if err := s.wait(ctx); err != nil {
		return value, err
	}
	done := begin(f)
	select {
	case o := <-done:
		return o.value, o.err
	case <-ctx.Done():
		return value, context.Cause(ctx)
	}
}

// outcome is the result of a request.
type outcome[T any] struct {
	value T
	err   error
}

// begin calls f in the background.
func begin[T any](f func() (T, error)) <-chan outcome[T] {
	done := make(chan outcome[T], 1)
	go func() {
		value, err := f()
		done <- outcome[T]{value, err}
	}()
	return done
}
