package proxy

import (
	"container/heap"
	"time"

	"golang.org/x/sys/unix"
)

// conn is a forwarded connection: its two ends, and a way in each direction.
// When one side stops sending, both ways close after its data has arrived,
// because neither Redis nor MySQL closes only one direction.
type conn struct {
	relay      *relay
	door       *door
	connecting bool // not connected to the server yet, so nothing is read
	closed     bool
	ends       [2]end // the client's and the server's
	ways       [2]way // request and reply
}

// end is one side of a connection.
type end struct {
	conn    *conn
	fd      int    // none if the server is not connected
	watched uint32 // the events that the poller watches
	gone    bool   // it has closed, but we may not have read all its data
	out, in *way   // the way that starts here, and the one that ends here
}

// forward accepts a client's connection, and forwards it once the server is
// connected.
func (d *door) forward(client int) {
	c := &conn{relay: d.relay, door: d, connecting: true}
	for i, fd := range []int{client, none} {
		c.ways[i] = way{conn: c, direction: direction(i), from: &c.ends[i], to: &c.ends[1-i], place: none}
		c.ends[i] = end{conn: c, fd: fd, out: &c.ways[i], in: &c.ways[1-i]}
	}
	d.relay.enter(client, &c.ends[0])
	d.conns[c] = struct{}{}
	if atOnce(client) != nil {
		c.close()
		return
	}
	c.dial()
}

// pending tells whether we have not begun to connect to the server.
func (c *conn) pending() bool { return c.connecting && c.ends[1].fd == none }

// dial begins to connect to the server, unless requests are held back.
func (c *conn) dial() {
	if c.ways[request].held() {
		c.watch()
		return
	}
	fd, err := connect(c.door.target)
	if err == nil {
		c.ends[1].fd = fd
		c.relay.enter(fd, &c.ends[1])
		err = atOnce(fd)
	}
	if err != nil {
		c.refused()
		return
	}
	c.watch()
}

// connected checks whether the connection to the server is ready or has failed.
func (c *conn) connected() {
	switch made, err := connected(c.ends[1].fd); {
	case err != nil:
		c.refused()
	case made:
		c.connecting = false
		c.watch()
	}
}

// refused closes the client's connection because the server cannot be reached.
// To the client it looks as if the server had closed it.
func (c *conn) refused() {
	server := &c.ends[1]
	server.close()
	c.connecting = false
	server.in.lost, server.out.ended = true, true
	now := c.relay.clock.Now()
	server.out.chunks.put(chunk{read: now, due: now, last: true})
	server.out.settle()
}

func (e *end) ready(events uint32, at time.Duration) error {
	const broken = unix.EPOLLHUP | unix.EPOLLERR // reading or writing will return the error
	c := e.conn
	if c.connecting && !c.pending() {
		c.connected()
		return nil
	}
	if e.in.blocked && events&(unix.EPOLLOUT|broken) != 0 {
		e.in.blocked = false
		e.in.settle()
	}
	switch {
	case c.closed:
	case e.watched&unix.EPOLLIN != 0 && events&(unix.EPOLLIN|broken) != 0:
		e.out.read(at)
	case e.watched&unix.EPOLLRDHUP != 0 && hungUp(e.fd):
		e.gone = true
		c.abandon()
		c.watch()
	}
	return nil
}

// isGone tells whether an end will send nothing more than it has sent already.
func (e *end) isGone() bool { return e.gone || e.out.ended || e.in.lost }

// abandon closes the connection if both its ends are gone and no data on its
// way would close it later.
func (c *conn) abandon() {
	if c.pending() && c.ends[0].gone {
		c.close()
		return
	}
	for i := range c.ends {
		if w := &c.ways[i]; !c.ends[i].isGone() || !w.held() && (!w.ended || w.chunks.length > 0) {
			return
		}
	}
	c.close()
}

// watch tells the poller which events both ends need.
func (c *conn) watch() {
	for i := range c.ends {
		e := &c.ends[i]
		events := e.needs()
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

// needs returns the events that an end needs now.
func (e *end) needs() (events uint32) {
	switch c := e.conn; {
	case c.pending():
		return unix.EPOLLRDHUP
	case c.connecting && e == &c.ends[1]:
		return unix.EPOLLOUT
	case c.connecting:
		return 0
	}
	switch {
	case e.out.ended:
	case e.out.held() && !e.gone: // leave what it sends in the socket's buffer
		events |= unix.EPOLLRDHUP
	case !e.out.held() && !e.out.full:
		events |= unix.EPOLLIN
	}
	if e.in.blocked {
		events |= unix.EPOLLOUT
	}
	return events
}

// unqueue removes both ways from the waiting queue. Call adapt afterwards.
func (c *conn) unqueue() {
	for i := range c.ways {
		if w := &c.ways[i]; w.place != none {
			heap.Remove(&c.relay.waiting, w.place)
		}
	}
}

// adapt applies the door's new state.
func (c *conn) adapt() {
	if c.door.state.HoldFrom == "" {
		c.ways[request].matched = false
	}
	if c.pending() {
		c.dial()
	}
	for i := range c.ways {
		c.ways[i].free = 0
		c.ways[i].settle()
	}
	c.abandon()
}

func (c *conn) reset() {
	for i := range c.ends {
		if fd := c.ends[i].fd; fd != none {
			hurry(fd)
		}
	}
	c.close()
}

// close closes both sides at once and discards the data on its way. Closing
// twice is harmless.
func (c *conn) close() {
	if c.closed {
		return
	}
	c.closed = true
	c.unqueue()
	for i := range c.ends {
		c.ends[i].close()
	}
	delete(c.door.conns, c)
}

func (e *end) close() {
	if e.fd == none {
		return
	}
	e.conn.relay.enter(e.fd, nil)
	_ = unix.Close(e.fd)
	e.fd, e.watched = none, 0
}
