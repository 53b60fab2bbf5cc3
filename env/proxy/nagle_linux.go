//go:build !portable

package proxy

import "time"

// delayedACK is how long Linux waits for data with which it can send an ACK (TCP_DELACK_MIN).
const delayedACK = 40 * time.Millisecond

// nagle models a client that writes small messages without TCP_NODELAY. The proxy ends TCP on loopback, so the kernel's
// own algorithm never sees the delay.
//
// The client has at most one unacknowledged segment. What it writes meanwhile leaves as one segment when the ACK
// arrives (RFC 896). The server delays that ACK until it writes something, or for delayedACK (RFC 1122, 4.2.3.2). Like
// Linux, it does so only if it has answered the previous segment within that time.
//
// A WAIT is thus held back if both it and its SET arrive while the primary awaits the replica's previous answer. Sent
// in turn, they can only do so if the replica is farther away than the client, where their P99 rises abruptly.
//
// All times are those at the server, on the relay's clock. The zero value holds nothing back.
type nagle struct {
	arrival  time.Duration // of the last segment
	answered bool          // the server has written within delayedACK of that
	next     time.Duration // the earliest arrival of the next segment, which is one RTT after the server's ACK
}

// arrived notes that a segment has reached the server.
func (n *nagle) arrived(at, rtt time.Duration) {
	next := at + rtt
	if n.answered {
		next += delayedACK
	}
	*n = nagle{arrival: at, next: next}
}

// serverWrote notes that data has left the server, together with the ACK of any segment that had arrived before.
func (n *nagle) serverWrote(at, rtt time.Duration) {
	if n.arrival < at && at < n.arrival+delayedACK {
		n.answered, n.next = true, min(n.next, at+rtt)
	}
}

// usesNagle reports whether the sender of a stream follows Nagle's algorithm.
func (s *stream) usesNagle() bool { return s.direction == request && s.conn.listener.state.Nagle }

// rtt returns the sum of the delays in both directions.
func (c *conn) rtt() time.Duration {
	return 2 * (time.Duration(c.relay.delay.Load()) + c.listener.state.Delay)
}

// coalesce merges the chunks that have waited for the same ACK.
func (s *stream) coalesce() {
	for len(s.chunks) > 1 && !s.chunks[1].eof && s.chunks[1].sendAt+s.conn.listener.state.Delay <= s.nagle.next {
		s.chunks[1].bytes += s.chunks[0].bytes
		s.chunks = s.chunks[1:]
	}
}
