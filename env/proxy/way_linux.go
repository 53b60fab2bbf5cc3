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
	bytes          int           // bytes still to forward
	readAt, sendAt time.Duration // on the relay's clock; due does not include the door's delay
	started        bool          // forwarding has started
	eof            bool          // the end of the stream, without bytes
}

// stream carries chunks in one direction of a connection. read decides when a
// chunk is due, and forward passes it on. So chunks do not wait for each other:
// a delay costs time, not throughput.
type stream struct {
	conn      *conn
	direction direction
	from, to  *endpoint
	chunks    fifo[chunk]
	bytes     fifo[byte]
	heapIndex int // index in relay.waiting, or none

	notBefore time.Duration // no data may pass before this time, because of the limit

	matched    bool // a chunk contained the state's HoldFrom
	eof        bool // there is nothing more to read
	discarding bool // the receiver is gone, so data is dropped
	full       bool // reading has to wait
	blocked    bool // writing has to wait
}

// held tells whether the door holds back this direction.
func (w *stream) held() bool { return w.matched || w.conn.listener.state.holds(w.direction) }

// sendAt returns when to forward the next chunk, or the rest of it.
func (w *stream) sendAt() time.Duration {
	return max(w.chunks.head().sendAt+w.conn.listener.state.Delay, w.notBefore)
}

// read queues new data. It arrived at the given time or shortly before.
func (w *stream) read(at time.Duration) {
	r := w.conn.relay
	n, errno := read(w.from.fd, r.buffer[:])
	if errno == unix.EAGAIN || errno == unix.EINTR {
		return
	}
	w.eof = errno != 0 || n == 0
	if w.discarding {
		w.conn.closeIfFinished()
		w.conn.watch()
		return
	}
	c := chunk{readAt: at, sendAt: r.delay.Load().sendAt(at), eof: w.eof}
	if !w.eof {
		c.bytes = n
		w.bytes.push(r.buffer[:n]...)
		if text := w.conn.listener.state.HoldFrom; text != "" && w.direction == request {
			w.matched = w.matched || bytes.Contains(r.buffer[:n], []byte(text))
		}
	}
	w.chunks.push(c)
	w.full = w.queuedBytes() > queueBytes
	if w.chunks.length == 1 && w.sendAt() <= at && !w.matched {
		w.forward()
		return
	}
	w.reschedule()
}

// queuedBytes returns the size of the queued data, with an allowance for each
// chunk.
func (w *stream) queuedBytes() int { return w.bytes.length + w.chunks.length*chunkBytes }

// forward passes on the next chunk, or as much of it as the limit and the
// socket allow.
func (w *stream) forward() {
	r, c, s := w.conn.relay, w.chunks.head(), &w.conn.listener.state
	if c.eof {
		w.conn.close()
		return
	}
	now := r.clock.Now()
	if !c.started {
		c.started = true
		r.applied[w.direction].add(now - c.readAt)
	}
	n, errno := write(w.to.fd, w.bytes.front(s.burst(c.bytes)))
	switch errno {
	case 0:
		w.notBefore = max(w.notBefore, now-burstTime) + s.transferTime(n)
		w.bytes.drop(n)
		if c.bytes -= n; c.bytes == 0 {
			w.chunks.drop(1)
		}
		w.full = w.full && w.queuedBytes() > queueBytes/2
	case unix.EINTR:
	case unix.EAGAIN:
		w.blocked = true
	default:
		w.discard()
	}
	w.reschedule()
}

// discard drops the queued data and everything that follows, because the receiver
// is gone. Data in the other direction may still arrive, and its end closes the
// connection.
func (w *stream) discard() {
	w.discarding, w.full, w.chunks, w.bytes = true, false, fifo[chunk]{}, fifo[byte]{}
	w.conn.closeIfFinished()
}

// reschedule updates what the way waits for.
func (w *stream) reschedule() {
	r := w.conn.relay
	waits := w.chunks.length > 0 && !w.blocked && !w.held() && !w.conn.closed
	switch {
	case waits && w.heapIndex == none:
		heap.Push(&r.scheduled, w)
	case waits:
		heap.Fix(&r.scheduled, w.heapIndex)
	case w.heapIndex != none:
		heap.Remove(&r.scheduled, w.heapIndex)
	}
	w.conn.watch()
}
