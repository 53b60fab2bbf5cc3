//go:build !portable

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
	// queueBytes limits the data that a stream has queued. It allows 800 MB/s at a delay of 10 ms. Once the limit
	// is reached, the stream stops reading until the queue is half empty.
	queueBytes = 8 << 20
	// chunkBytes is how much each chunk counts toward queueBytes in addition to its data.
	chunkBytes = 32
)

type direction int

const (
	request direction = iota // from the client to the server
	reply                    // from the server to the client
)

// chunk is what one read returned.
type chunk struct {
	bytes  int           // bytes still to forward
	sendAt time.Duration // on the relay's clock; sendAt excludes State.Delay
	eof    bool          // carries no data
}

// stream is one direction of a connection. Each chunk gets its send time when it is read,
// so delay does not reduce throughput.
type stream struct {
	conn      *conn
	direction direction
	from, to  *endpoint
	chunks    []chunk
	bytes     bytes.Buffer
	heapIndex int // in relay.scheduled, or none
	nagle     nagle

	matched    bool // a chunk contained the state's HoldFrom
	eof        bool // there is nothing more to read
	discarding bool // the receiver has closed
	full       bool // the queue is full, so reads are paused
	blocked    bool // the last write returned EAGAIN
}

// held reports whether a fault blocks this stream.
func (s *stream) held() bool {
	if s.direction == request {
		return s.matched || s.conn.listener.state.HoldRequests
	}
	return s.conn.listener.state.HoldReplies
}

// sendAt returns when to forward the head chunk.
func (s *stream) sendAt() time.Duration {
	return max(s.chunks[0].sendAt+s.conn.listener.state.Delay, s.nagle.next)
}

// read queues new data. It arrived at the given time or shortly before.
func (s *stream) read(at time.Duration) {
	r := s.conn.relay
	n, errno := read(s.from.fd, r.buffer[:])
	if errno == unix.EAGAIN || errno == unix.EINTR {
		return
	}
	s.eof = errno != 0 || n == 0
	if s.discarding {
		s.conn.closeIfFinished()
		s.conn.watch()
		return
	}
	if r.quickACK && s.direction == request {
		acknowledge(s.from.fd)
	}
	if opposite := s.from.in; opposite.usesNagle() {
		opposite.nagle.serverWrote(at, s.conn.rtt())
		opposite.reschedule()
	}
	c := chunk{sendAt: at + time.Duration(r.delay.Load()), eof: s.eof}
	if !s.eof {
		c.bytes = n
		s.bytes.Write(r.buffer[:n])
		if text := s.conn.listener.state.HoldFrom; text != "" && s.direction == request {
			s.matched = s.matched || bytes.Contains(r.buffer[:n], []byte(text))
		}
	}
	s.chunks = append(s.chunks, c)
	s.full = s.queuedBytes() > queueBytes
	if len(s.chunks) == 1 && s.sendAt() <= at && !s.matched {
		s.forward()
		return
	}
	s.reschedule()
}

func (s *stream) queuedBytes() int { return s.bytes.Len() + len(s.chunks)*chunkBytes }

// forward passes on the next chunk, or as much of it as the socket accepts.
func (s *stream) forward() {
	if s.usesNagle() {
		s.coalesce()
		s.nagle.arrived(s.conn.relay.clock.Now(), s.conn.rtt())
	}
	c := &s.chunks[0]
	if c.eof {
		s.conn.close()
		return
	}
	n, errno := write(s.to.fd, s.bytes.Bytes()[:c.bytes])
	switch errno {
	case 0:
		s.bytes.Next(n)
		c.bytes -= n
		if c.bytes == 0 && len(s.chunks) == 1 {
			s.chunks = s.chunks[:0] // keep the array, so that light traffic makes no garbage
		} else if c.bytes == 0 {
			s.chunks = s.chunks[1:]
		}
		s.full = s.full && s.queuedBytes() > queueBytes/2
	case unix.EINTR:
	case unix.EAGAIN:
		s.blocked = true
	default:
		s.discard()
	}
	s.reschedule()
}

// discard drops all queued and future data. The opposite stream keeps draining, and its
// EOF closes the connection.
func (s *stream) discard() {
	s.discarding = true
	s.full = false
	s.chunks, s.bytes = nil, bytes.Buffer{}
	s.conn.closeIfFinished()
}

// reschedule updates the stream's heap position and poller events.
func (s *stream) reschedule() {
	r := s.conn.relay
	waits := len(s.chunks) > 0 && !s.blocked && !s.held() && !s.conn.closed
	switch {
	case waits && s.heapIndex == none:
		heap.Push(&r.scheduled, s)
	case waits:
		heap.Fix(&r.scheduled, s.heapIndex)
	case s.heapIndex != none:
		heap.Remove(&r.scheduled, s.heapIndex)
	}
	s.conn.watch()
}
