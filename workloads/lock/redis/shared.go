package redis

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	resp "github.com/gomodule/redigo/redis"
	"github.com/redis/go-redis/v9"

	"lockcost/env/poll"
	"lockcost/env/timer"
)

// Lettuce, ioredis and StackExchange.Redis write the commands of all callers to one connection, without awaiting the
// earlier replies. Plain commands overlap there, but Redis executes none of them while a WAIT blocks the connection.
//
// go-redis cannot stand for those clients, because its automatic pipelining moves WAIT to another connection. rueidis
// reconnects unnoticed, so that a WAIT could confirm a write that it does not cover. Here go-redis finds and dials the
// server, and redigo only encodes and decodes.

// maxBacklog is how many requests can await their replies on one connection. Further callers wait for room.
const maxBacklog = 1 << 14

// maxSilence is how long after the ReadTimeout a connection without any reply is given up. Its server may have been
// replaced in a failover.
const maxSilence = 3 * time.Second

// sharedConn holds the one connection to a server, and replaces it when it has broken.
type sharedConn struct {
	options    *redis.Options // of the server's go-redis client
	rtt        time.Duration
	roundTrips *roundTripCounter

	mu      sync.Mutex
	current *multiplexer // nil before the first use
	closed  bool
}

// get returns the connection without waiting for it to be dialed.
func (s *sharedConn) get() *multiplexer {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.current == nil || s.current.alive.Err() != nil {
		s.current = newMultiplexer(s)
		if s.closed {
			s.current.fail(redis.ErrClosed)
		} else {
			go s.current.run()
		}
	}
	return s.current
}

// close does not wait for the backlog. Redis drops the commands of a blocked client that has disconnected.
func (s *sharedConn) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed = true; s.current != nil {
		s.current.fail(redis.ErrClosed)
	}
}

// A multiplexer is a link that many callers use at once. It never reconnects, so a WAIT that follows a write on the
// same multiplexer either covers that write or fails.
type multiplexer struct {
	owner *sharedConn
	clock *timer.Clock
	alive context.Context // its cause is the error that has ended the connection
	fail  context.CancelCauseFunc
	// A request passes through both of these, in the order of the connection.
	unsent, unanswered chan *request
	silentSince        atomic.Int64 // since when a reply has been due; 0 if none is
}

// A request is one command or pipeline. It stays in its place if its caller gives up, to take its replies.
type request struct {
	cmds    []*redis.Cmd // only the caller may change them
	sendAt  time.Duration
	replies chan any // has room for all
}

func newMultiplexer(owner *sharedConn) *multiplexer {
	m := &multiplexer{
		owner: owner, clock: timer.NewClock(),
		unsent: make(chan *request, maxBacklog), unanswered: make(chan *request, maxBacklog),
	}
	m.alive, m.fail = context.WithCancelCause(context.Background())
	return m
}

func (m *multiplexer) release() {}

func (m *multiplexer) roundTrip(ctx context.Context, cmds ...*redis.Cmd) {
	m.owner.roundTrips.Add(1)
	r := &request{cmds: cmds, sendAt: m.clock.Now() + m.owner.rtt, replies: make(chan any, len(cmds))}
	ctx, cancel := context.WithTimeout(ctx, m.owner.options.ReadTimeout)
	defer cancel()
	if ctx.Err() == nil {
		select {
		case m.unsent <- r:
		case <-ctx.Done():
		case <-m.alive.Done():
		}
	}
	var ended error // after it, a late reply would be taken for that of the next command
	for _, cmd := range cmds {
		if ended == nil {
			select {
			case reply := <-r.replies:
				setReply(cmd, reply)
				continue
			case <-ctx.Done():
				ended = context.Cause(ctx)
			case <-m.alive.Done():
				if len(r.replies) > 0 { // it came before the end
					setReply(cmd, <-r.replies)
					continue
				}
				ended = context.Cause(m.alive)
			}
		}
		cmd.SetErr(ended)
	}
}

func setReply(cmd *redis.Cmd, reply any) {
	switch reply := reply.(type) {
	case nil:
		cmd.SetErr(redis.Nil)
	case error:
		cmd.SetErr(reply)
	case []byte:
		cmd.SetVal(string(reply))
	default:
		cmd.SetVal(reply)
	}
}

// run connects, and then moves requests and replies until the connection ends.
func (m *multiplexer) run() {
	conn, err := m.connect()
	if err != nil {
		m.fail(&dialError{m.owner.options.Addr, err})
		return
	}
	go func() { m.fail(m.read(conn)) }()
	go func() { m.fail(m.awaitSilence()) }()
	m.fail(m.write(conn))
}

func (m *multiplexer) connect() (resp.Conn, error) {
	o := m.owner.options
	ctx, cancel := context.WithTimeout(m.alive, o.DialTimeout)
	defer cancel()
	user, password, err := o.CredentialsProviderContext(ctx)
	if err != nil {
		return nil, err
	}
	dial := func(user string) (resp.Conn, error) {
		return resp.DialContext(ctx, o.Network, o.Addr,
			resp.DialUsername(user), resp.DialPassword(password), resp.DialDatabase(o.DB),
			resp.DialContextFunc(func(ctx context.Context, network, addr string) (net.Conn, error) {
				socket, err := o.Dialer(ctx, network, addr)
				if err == nil {
					context.AfterFunc(m.alive, func() { _ = socket.Close() })
				}
				return socket, err
			}))
	}
	conn, err := dial(user)
	if err != nil && strings.Contains(err.Error(), "without any password configured") {
		conn, err = dial("default") // as go-redis logs in, which a Redis without a password accepts
	}
	if refusal, ok := errors.AsType[resp.Error](err); ok {
		return nil, errorReply(refusal)
	}
	return conn, err
}

// write sends each request when its RTT has passed. Unlike with package delay, the RTTs of several requests overlap.
func (m *multiplexer) write(conn resp.Conn) error {
	t, err := timer.New(m.clock)
	if err != nil {
		return err
	}
	defer t.Close()
	for {
		var r *request
		select {
		case r = <-m.unsent:
		case <-m.alive.Done():
			return nil
		}
		if m.clock.Now() < r.sendAt {
			if err := t.Wait(r.sendAt); err != nil {
				return err
			}
		}
		m.silentSince.CompareAndSwap(0, int64(m.clock.Now()))
		select {
		case m.unanswered <- r:
		case <-m.alive.Done():
			return nil
		}
		for _, cmd := range r.cmds {
			_ = conn.Send(cmd.Name(), cmd.Args()[1:]...) // Flush returns the same error
		}
		if err := conn.Flush(); err != nil {
			return err
		}
	}
}

// awaitSilence returns an error when the server has not replied for too long. The writer cannot see to that, because
// a full backlog or a full socket blocks it.
func (m *multiplexer) awaitSilence() error {
	for poll.Sleep(m.alive, maxSilence/10) == nil {
		since := time.Duration(m.silentSince.Load())
		if since > 0 && m.clock.Now()-since > m.owner.options.ReadTimeout+maxSilence {
			return os.ErrDeadlineExceeded
		}
	}
	return nil
}

// read passes each reply to the oldest request that lacks one. It also reads while there is none, to notice at once
// that the server has closed the connection.
func (m *multiplexer) read(conn resp.Conn) error {
	var r *request
	for missing := 0; ; missing-- {
		reply, err := conn.Receive()
		if refusal, ok := errors.AsType[resp.Error](err); ok {
			reply = errorReply(refusal)
		} else if err != nil {
			return err
		}
		if missing == 0 {
			select {
			case r = <-m.unanswered:
				missing = len(r.cmds)
			default:
				return fmt.Errorf("%w after a reply that nobody asked for: %v", net.ErrClosed, reply)
			}
		}
		if m.silentSince.Store(0); len(m.unanswered) > 0 {
			m.silentSince.Store(int64(m.clock.Now()))
		}
		r.replies <- reply
		if refusal, ok := reply.(errorReply); ok && replyCode(refusal) == "READONLY" {
			// A new connection may lead to the new primary. The other callers must not take the refusal for their own.
			return fmt.Errorf("%w, because the server has become a replica", net.ErrClosed)
		}
	}
}

// errorReply is an error from the server, in the form that go-redis's functions recognize.
type errorReply string

var _ redis.Error = errorReply("")

func (e errorReply) Error() string { return string(e) }
func (e errorReply) RedisError()   {}
