//go:build !portable

package proxy

import (
	"container/heap"
	"time"

	"golang.org/x/sys/unix"
)

// conn is a proxied connection. Half-close is not propagated, because neither Redis nor
// MySQL uses it: EOF on one stream closes both, once that stream has drained.
type conn struct {
	relay      *relay
	listener   *listener
	connecting bool          // not connected to the server yet, so nothing is read
	redialed   time.Duration // the sum of the pauses between dials
	closed     bool
	endpoints  [2]endpoint // the client's and the server's
	streams    [2]stream   // request and reply
}

// endpoint is one socket of a conn.
type endpoint struct {
	conn       *conn
	fd         int     // none if the server is not connected
	watched    uint32  // the events that the poller watches
	peerClosed bool    // unread data may remain
	out, in    *stream // the streams from and to this socket
}

// forward starts proxying an accepted connection.
func (l *listener) forward(client int) {
	c := &conn{relay: l.relay, listener: l, connecting: true}
	for i, fd := range []int{client, none} {
		c.streams[i] = stream{conn: c, direction: direction(i), from: &c.endpoints[i], to: &c.endpoints[1-i], heapIndex: none}
		c.endpoints[i] = endpoint{conn: c, fd: fd, out: &c.streams[i], in: &c.streams[1-i]}
	}
	l.relay.register(client, &c.endpoints[0])
	l.conns[c] = struct{}{}
	c.dial()
}

// pending reports whether the server has not been dialed yet.
func (c *conn) pending() bool { return c.connecting && c.endpoints[1].fd == none }

// dial starts connecting to the server, unless requests are held.
func (c *conn) dial() {
	if c.streams[request].held() {
		c.watch()
		return
	}
	fd, err := connect(c.listener.target)
	if err != nil {
		c.refused()
		return
	}
	c.endpoints[1].fd = fd
	c.relay.register(fd, &c.endpoints[1])
	c.watch()
}

// connected checks whether the connection to the server is ready or has failed.
func (c *conn) connected() {
	switch established, err := connected(c.endpoints[1].fd); {
	case err != nil:
		c.refused()
	case established:
		c.connecting = false
		c.watch()
	}
}

const redialInterval = 50 * time.Millisecond

// refused handles a failure to connect to the server. It dials again later if Options.Redial asks for that.
// Otherwise it closes the client's connection, which looks to the client as if the server had closed it.
func (c *conn) refused() {
	server := &c.endpoints[1]
	server.close()
	if c.redialed < c.listener.redial {
		c.redialed += redialInterval
		time.AfterFunc(redialInterval, func() {
			_ = c.relay.do(func() { // fails only if the proxy is closed
				if !c.closed && c.pending() {
					c.dial()
				}
			})
		})
		c.watch()
		return
	}
	c.connecting = false
	server.in.discarding, server.out.eof = true, true
	server.out.chunks = append(server.out.chunks, chunk{sendAt: c.relay.clock.Now(), eof: true})
	server.out.reschedule()
}

func (e *endpoint) ready(events uint32, at time.Duration) error {
	const broken = unix.EPOLLHUP | unix.EPOLLERR // reading or writing will return the error
	c := e.conn
	if c.connecting && !c.pending() {
		c.connected()
		return nil
	}
	if e.in.blocked && events&(unix.EPOLLOUT|broken) != 0 {
		e.in.blocked = false
		e.in.reschedule()
	}
	switch {
	case c.closed:
	case e.watched&unix.EPOLLIN != 0 && events&(unix.EPOLLIN|broken) != 0:
		e.out.read(at)
	case e.watched&unix.EPOLLRDHUP != 0 && hungUp(e.fd):
		e.peerClosed = true
		c.closeIfFinished()
		c.watch()
	}
	return nil
}

// finished reports whether the peer will send no more data.
func (e *endpoint) finished() bool { return e.peerClosed || e.out.eof || e.in.discarding }

// closeIfFinished closes the connection if both peers are finished and no queued EOF would
// close it later.
func (c *conn) closeIfFinished() {
	if c.pending() && c.endpoints[0].peerClosed {
		c.close()
		return
	}
	for i := range c.endpoints {
		if s := &c.streams[i]; !c.endpoints[i].finished() || !s.held() && (!s.eof || len(s.chunks) > 0) {
			return
		}
	}
	c.close()
}

// watch updates the poller's interest set for both sockets.
func (c *conn) watch() {
	for i := range c.endpoints {
		e := &c.endpoints[i]
		events := e.wantedEvents()
		if events == e.watched || c.closed || e.fd == none {
			continue
		}
		if c.relay.poller.watch(e.fd, e.watched, events) != nil {
			c.close()
			return
		}
		e.watched = events
	}
}

// wantedEvents returns the epoll events to wait for.
func (e *endpoint) wantedEvents() (events uint32) {
	switch c := e.conn; {
	case c.pending():
		return unix.EPOLLRDHUP
	case c.connecting && e == &c.endpoints[1]:
		return unix.EPOLLOUT
	case c.connecting:
		return 0
	}
	switch {
	case e.out.eof:
	case e.out.held() && !e.peerClosed: // leave the data in the socket buffer
		events |= unix.EPOLLRDHUP
	case !e.out.held() && !e.out.full:
		events |= unix.EPOLLIN
	}
	if e.in.blocked {
		events |= unix.EPOLLOUT
	}
	return events
}

// unschedule removes both streams from the heap. Call applyState afterwards.
func (c *conn) unschedule() {
	for i := range c.streams {
		if s := &c.streams[i]; s.heapIndex != none {
			heap.Remove(&c.relay.scheduled, s.heapIndex)
		}
	}
}

// applyState applies the listener's new state.
func (c *conn) applyState() {
	if c.listener.state.HoldFrom == "" {
		c.streams[request].matched = false
	}
	if !c.listener.state.Nagle {
		c.streams[request].nagle = nagle{}
	}
	if c.pending() {
		c.dial()
	}
	for i := range c.streams {
		c.streams[i].reschedule()
	}
	c.closeIfFinished()
}

func (c *conn) reset() {
	for i := range c.endpoints {
		if fd := c.endpoints[i].fd; fd != none {
			disableLinger(fd)
		}
	}
	c.close()
}

// close closes both sockets and discards in-flight data. It is idempotent.
func (c *conn) close() {
	if c.closed {
		return
	}
	c.closed = true
	c.unschedule()
	for i := range c.endpoints {
		c.endpoints[i].close()
	}
	delete(c.listener.conns, c)
}

func (e *endpoint) close() {
	if e.fd == none {
		return
	}
	e.conn.relay.register(e.fd, nil)
	_ = unix.Close(e.fd)
	e.fd, e.watched = none, 0
}
