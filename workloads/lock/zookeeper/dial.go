package zookeeper

import (
	"encoding/binary"
	"math/rand/v2"
	"net"
	"sync"
	"time"

	"lockcost/workloads/lock"
	"lockcost/workloads/lock/internal/session"
)

// servers gives the library one server after another, in the given order, and
// dials them.
//
// The library's own way has three problems. It resolves names only once. After
// each round it pauses for a second, and notices a restarted server that much
// later. And if a server accepts a connection but sends no greeting, it waits
// for seven times the session timeout.
type servers struct {
	session *connection
	servers []string
	timeout time.Duration // the session's

	mu    sync.Mutex
	next  int
	tried int           // attempts since the last connection
	pause time.Duration // after the next round
}

// The pauses between two rounds of all servers.
const (
	firstRoundPause   = 20 * time.Millisecond
	longestRoundPause = 500 * time.Millisecond
)

func newServers(s *connection, config Config) *servers {
	return &servers{
		session: s,
		servers: config.Servers,
		timeout: config.SessionTimeout,
		next:    rand.N(len(config.Servers)),
		pause:   firstRoundPause,
	}
}

// Init is part of zk.HostProvider. We know the servers already.
func (h *servers) Init([]string) error { return nil }

func (h *servers) Len() int { return len(h.servers) }

// Next returns the next server. If the second result is true, the library fails
// its unsent requests and checks whether it was closed. While it cannot
// connect, it does so nowhere else.
func (h *servers) Next() (string, bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	server := h.servers[h.next%len(h.servers)]
	h.next++
	return server, h.session.Over()
}

// Connected is called when there is a session.
func (h *servers) Connected() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.tried, h.pause = 0, firstRoundPause
}

// rest returns how long to wait before the next server is dialled.
func (h *servers) rest() time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.tried++
	if h.tried <= len(h.servers) {
		return 0
	}
	pause := h.pause
	h.tried, h.pause = 1, min(2*h.pause, longestRoundPause)
	return pause
}

// dial opens a connection.
func (h *servers) dial(network, address string, timeout time.Duration) (net.Conn, error) {
	select {
	case <-time.After(h.rest()):
	case <-h.session.Alive().Done():
		return nil, lock.ErrClosed
	}
	conn, err := net.DialTimeout(network, address, min(timeout, session.DialTimeout))
	if err != nil {
		h.session.failed(err)
		return nil, err
	}
	return &greetedConn{
		Conn: conn, session: h.session,
		unheard: max(h.timeout/time.Duration(len(h.servers)), 100*time.Millisecond), silence: h.timeout / 2,
	}, nil
}

// greetedConn is a connection that reads along the server's greeting, which is
// the first thing that the server sends: the length, the protocol's version,
// the session timeout in ms, and the session's id, which is 0 if the session
// has expired. The library knows this timeout but does not report it.
type greetedConn struct {
	net.Conn
	session *connection
	// A server may be silent for unheard before its greeting, and for silence
	// later. Then the next one is tried. The library would allow almost seven
	// times the session timeout, and later two thirds of it. It sends pings every
	// third of the timeout.
	unheard, silence time.Duration

	asked    time.Time // when the request for a session was sent; only the writer uses it
	greeting []byte    // what has arrived of the greeting; only the reader uses it
}

const greetingBytes = 4 + 4 + 4 + 8

// Write records when the session was requested.
func (c *greetedConn) Write(b []byte) (int, error) {
	if c.asked.IsZero() {
		c.asked = time.Now()
	}
	return c.Conn.Write(b)
}

// Read also copies the greeting.
func (c *greetedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if missing := greetingBytes - len(c.greeting); missing > 0 {
		c.greeting = append(c.greeting, b[:min(n, missing)]...)
		if len(c.greeting) == greetingBytes {
			c.greeted()
		}
		if err != nil {
			c.session.failed(err)
		}
	}
	return n, err
}

func (c *greetedConn) greeted() {
	timeout := time.Duration(binary.BigEndian.Uint32(c.greeting[8:])) * time.Millisecond
	if binary.BigEndian.Uint64(c.greeting[12:]) == 0 {
		return
	}
	c.session.Confirmed(c.asked)
	c.session.Lasts(timeout)
	c.silence = timeout / 2
}

// SetReadDeadline sets an earlier deadline than the library asks for.
func (c *greetedConn) SetReadDeadline(t time.Time) error {
	silence := c.silence
	if len(c.greeting) < greetingBytes {
		silence = c.unheard
	}
	if latest := time.Now().Add(silence); t.After(latest) {
		t = latest
	}
	return c.Conn.SetReadDeadline(t)
}
