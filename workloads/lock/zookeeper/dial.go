package zookeeper

import (
	"encoding/binary"
	"math/rand/v2"
	"net"
	"time"

	"lockcost/workloads/lock"
	"lockcost/workloads/lock/internal/session"
)

// hostProvider dials the servers round-robin. The library calls it from one goroutine.
//
// The library's default would inflate failover times: it resolves names only once, sleeps
// for a second after each round, and waits seven session timeouts for a handshake.
type hostProvider struct {
	session *connection
	servers []string
	timeout time.Duration // session timeout

	next    int
	tried   int           // attempts since the last connection
	backoff time.Duration // the pause after the next round over all servers
}

// Backoff between rounds over all servers.
const (
	minDialBackoff = 20 * time.Millisecond
	maxDialBackoff = 500 * time.Millisecond
)

func newHostProvider(s *connection, servers []string, timeout time.Duration) *hostProvider {
	return &hostProvider{
		session: s, servers: servers, timeout: timeout, next: rand.N(len(servers)), backoff: minDialBackoff,
	}
}

// Init is part of zk.HostProvider. We know the servers already.
func (h *hostProvider) Init([]string) error { return nil }

func (h *hostProvider) Len() int { return len(h.servers) }

// Next returns the next server, and reports whether the session has expired. On true, the library fails its unsent
// requests and checks whether it was closed. While it cannot connect, it makes that check nowhere else.
func (h *hostProvider) Next() (string, bool) {
	server := h.servers[h.next%len(h.servers)]
	h.next++
	return server, h.session.Expired()
}

// Connected is called when there is a session.
func (h *hostProvider) Connected() {
	h.tried, h.backoff = 0, minDialBackoff
}

// nextBackoff returns the delay before the next dial.
func (h *hostProvider) nextBackoff() time.Duration {
	h.tried++
	if h.tried <= len(h.servers) {
		return 0
	}
	backoff := h.backoff
	h.tried, h.backoff = 1, min(2*h.backoff, maxDialBackoff)
	return backoff
}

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

// handshakeConn sniffs the server's ConnectResponse for the negotiated session timeout,
// which the library does not expose. Its fields are length, protocol version, timeout in
// ms, and session ID (0 if expired).
type handshakeConn struct {
	net.Conn
	session *connection
	// These timeouts replace the library's, which are almost 7 times the session timeout for the handshake and 2/3
	// of it for a read. The library pings every third of the session timeout.
	handshakeTimeout, readTimeout time.Duration

	sentAt    time.Time // when the ConnectRequest was sent; set by Write
	handshake []byte    // the bytes received so far; used only by Read
}

const handshakeBytes = 4 + 4 + 4 + 8

// Write records when the session was requested.
func (c *handshakeConn) Write(b []byte) (int, error) {
	if c.sentAt.IsZero() {
		c.sentAt = time.Now()
	}
	c.session.count() // the library writes each request at once
	return c.Conn.Write(b)
}

// Read captures the handshake.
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
