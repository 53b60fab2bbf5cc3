package proxy

import (
	"bytes"
	"container/heap"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// readBytes is the size of the largest chunk.
	readBytes = 32 << 10
	// queueBytes limits the data on its way in one direction of a connection.
	// It allows 800 MB/s at 10 ms. A faster sender waits until half of the data
	// has gone.
	queueBytes = 8 << 20
	// chunkBytes is the size that a chunk counts for in addition to its data.
	chunkBytes = 32
)

// chunk is what one read returned.
type chunk struct {
	bytes     int           // bytes still to forward
	read, due time.Duration // on the relay's clock; due does not include the door's delay
	begun     bool          // forwarding has started
	last      bool          // the end of the stream, without bytes
}

// way carries chunks in one direction of a connection. read decides when a
// chunk is due, and forward passes it on. So chunks do not wait for each other:
// a delay costs time, not throughput.
type way struct {
	conn      *conn
	direction direction
	from, to  *end
	chunks    fifo[chunk]
	bytes     fifo[byte]
	place     int // index in relay.waiting, or none

	free time.Duration // no data may pass before this time, because of the limit

	matched bool // a chunk contained the state's HoldFrom
	ended   bool // there is nothing more to read
	lost    bool // the receiver is gone, so data is dropped
	full    bool // reading has to wait
	blocked bool // writing has to wait
}

// held tells whether the door holds back this direction.
func (w *way) held() bool { return w.matched || w.conn.door.state.holds(w.direction) }

// due returns when to forward the next chunk, or the rest of it.
func (w *way) due() time.Duration {
	return max(w.chunks.head().due+w.conn.door.state.Delay, w.free)
}

// read queues new data. It arrived at the given time or shortly before.
func (w *way) read(at time.Duration) {
	r := w.conn.relay
	n, errno := read(w.from.fd, r.buffer[:])
	if errno == unix.EAGAIN || errno == unix.EINTR {
		return
	}
	w.ended = errno != 0 || n == 0
	if w.lost {
		w.conn.abandon()
		w.conn.watch()
		return
	}
	c := chunk{read: at, due: r.delay.Load().due(at), last: w.ended}
	if !w.ended {
		c.bytes = n
		w.bytes.put(r.buffer[:n]...)
		if text := w.conn.door.state.HoldFrom; text != "" && w.direction == request {
			w.matched = w.matched || bytes.Contains(r.buffer[:n], []byte(text))
		}
	}
	w.chunks.put(c)
	w.full = w.underWay() > queueBytes
	if w.chunks.length == 1 && w.due() <= at && !w.matched {
		w.forward()
		return
	}
	w.settle()
}

// underWay returns the size of the queued data, with an allowance for each
// chunk.
func (w *way) underWay() int { return w.bytes.length + w.chunks.length*chunkBytes }

// forward passes on the next chunk, or as much of it as the limit and the
// socket allow.
func (w *way) forward() {
	r, c, s := w.conn.relay, w.chunks.head(), &w.conn.door.state
	if c.last {
		w.conn.close()
		return
	}
	now := r.clock.Now()
	if !c.begun {
		c.begun = true
		r.given[w.direction].add(now - c.read)
	}
	n, errno := write(w.to.fd, w.bytes.front(s.piece(c.bytes)))
	switch errno {
	case 0:
		w.free = max(w.free, now-pieceTime) + s.takes(n)
		w.bytes.drop(n)
		if c.bytes -= n; c.bytes == 0 {
			w.chunks.drop(1)
		}
		w.full = w.full && w.underWay() > queueBytes/2
	case unix.EINTR:
	case unix.EAGAIN:
		w.blocked = true
	default:
		w.lose()
	}
	w.settle()
}

// lose drops the queued data and everything that follows, because the receiver
// is gone. Data in the other direction may still arrive, and its end closes the
// connection.
func (w *way) lose() {
	w.lost, w.full, w.chunks, w.bytes = true, false, fifo[chunk]{}, fifo[byte]{}
	w.conn.abandon()
}

// settle updates what the way waits for.
func (w *way) settle() {
	r := w.conn.relay
	waits := w.chunks.length > 0 && !w.blocked && !w.held() && !w.conn.closed
	switch {
	case waits && w.place == none:
		heap.Push(&r.waiting, w)
	case waits:
		heap.Fix(&r.waiting, w.place)
	case w.place != none:
		heap.Remove(&r.waiting, w.place)
	}
	w.conn.watch()
}
