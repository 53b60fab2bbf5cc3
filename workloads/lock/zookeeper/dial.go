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

// hostProvider gives the library one server after another, in the given order, and
// dials them.
//
// The library's own way has three problems. It resolves names only once. After
// each round it pauses for a second, and notices a restarted server that much
// later. And if a server accepts a connection but sends no greeting, it waits
// for seven times the session timeout.
type hostProvider struct {
	session *connection
	servers []string
	timeout time.Duration // the session's

	mu      sync.Mutex
	next    int
	tried   int           // attempts since the last connection
	backoff time.Duration // after the next round
}

// The pauses between two rounds of all servers.
const (
	minDialBackoff = 20 * time.Millisecond
	maxDialBackoff = 500 * time.Millisecond
)

func newHostProvider(s *connection, config Config) *hostProvider {
	return &hostProvider{
		session: s,
		servers: config.Servers,
		timeout: config.SessionTimeout,
		next:    rand.N(len(config.Servers)),
		backoff: minDialBackoff,
	}
}

// Init is part of zk.HostProvider. We know the servers already.
func (h *hostProvider) Init([]string) error { return nil }

func (h *hostProvider) Len() int { return len(h.servers) }

// Next returns the next server. If the second result is true, the library fails
// its unsent requests and checks whether it was closed. While it cannot
// connect, it does so nowhere else.
func (h *hostProvider) Next() (string, bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	server := h.servers[h.next%len(h.servers)]
	h.next++
	return server, h.session.Expired()
}

// Connected is called when there is a session.
func (h *hostProvider) Connected() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.tried, h.backoff = 0, minDialBackoff
}

// nextBackoff returns how long to wait before the next server is dialled.
func (h *hostProvider) nextBackoff() time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.tried++
	if h.tried <= len(h.servers) {
		return 0
	}
	backoff := h.backoff
	h.tried, h.backoff = 1, min(2*h.backoff, maxDialBackoff)
	return backoff
}

// dial opens a connection.
func (h *hostProvider) dial(network, address string, timeout time.Duration) (net.Conn, error) {
	select {
	case <-time.After(h.nextBackoff()):
	case <-h.session.Alive().Done():
		return nil, lock.ErrClosed
	}
	conn, err := net.DialTimeout(network, address, min(timeout, session.DialTimeout))
	if err != nil {
		h.session.setDialError(err)
		return nil, err
	}
	return &handshakeConn{
		Conn: conn, session: h.session,
		handshakeTimeout: max(h.timeout/time.Duration(len(h.servers)), 100*time.Millisecond), readTimeout: h.timeout / 2,
	}, nil
}

// handshakeConn is a connection that reads along the server's greeting, which is
// the first thing that the server sends: the length, the protocol's version,
// the session timeout in ms, and the session's id, which is 0 if the session
// has expired. The library knows this timeout but does not report it.
type handshakeConn struct {
	net.Conn
	session *connection
	// A server may be silent for unheard before its greeting, and for silence
	// later. Then the next one is tried. The library would allow almost seven
	// times the session timeout, and later two thirds of it. It sends pings every
	// third of the timeout.
	handshakeTimeout, readTimeout time.Duration

	sentAt    time.Time // when the request for a session was sent; only the writer uses it
	handshake []byte    // what has arrived of the greeting; only the reader uses it
}

const handshakeBytes = 4 + 4 + 4 + 8

// Write records when the session was requested.
func (c *handshakeConn) Write(b []byte) (int, error) {
	if c.sentAt.IsZero() {
		c.sentAt = time.Now()
	}
	return c.Conn.Write(b)
}

// Read also copies the greeting.
func (c *handshakeConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if missing := handshakeBytes - len(c.handshake); missing > 0 {
		c.handshake = append(c.handshake, b[:min(n, missing)]...)
		if len(c.handshake) == handshakeBytes {
			c.parseHandshake()
		}
		if err != nil {
			c.session.setDialError(err)
		}
	}
	return n, err
}

func (c *handshakeConn) parseHandshake() {
	timeout := time.Duration(binary.BigEndian.Uint32(c.handshake[8:])) * time.Millisecond
	if binary.BigEndian.Uint64(c.handshake[12:]) == 0 {
		return
	}
	c.session.Renew(c.sentAt)
	c.session.SetTTL(timeout)
	c.readTimeout = timeout / 2
}

// SetReadDeadline sets an earlier deadline than the library asks for.
func (c *handshakeConn) SetReadDeadline(t time.Time) error {
	readTimeout := c.readTimeout
	if len(c.handshake) < handshakeBytes {
		readTimeout = c.handshakeTimeout
	}
	if latest := time.Now().Add(readTimeout); t.After(latest) {
		t = latest
	}
	return c.Conn.SetReadDeadline(t)
}
