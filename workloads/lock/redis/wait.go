package redis

import (
	"fmt"
	"time"

	"lockcost/workloads/lock"
)

// WaitOptions configures how a lock waits for replicas. The zero value is invalid.
type WaitOptions struct {
	Replicas int           // at least 1
	Timeout  time.Duration // timeout of WAIT or WAITAOF, at least 1 ms
	// RoundTrips is 1 (or 0) to send the write and WAIT together, or 2 to send
	// WAIT only after the lock was granted.
	RoundTrips int
}

// NewSetNXWait returns the lock of NewSetNX that also waits for replicas: SET,
// and then WAIT on the same connection. In one round trip the server runs WAIT
// even if another holder has the lock, because we send WAIT before we know SET's
// reply. Two round trips avoid that. If too few replicas acknowledge, the key is
// deleted in another round trip, and the error is an ErrUnreplicated.
//
// WAIT counts the acknowledgments for the last write on its own connection
// (waitCommand in Redis's replication.c). On another connection it would count
// those for an older write, and report too many. In a transaction it does not
// wait, and in a script it is an error on Redis 7.0. It makes a lost lock less
// likely, but not impossible: a failover to a replica that had not acknowledged
// loses the lock.
//
// The client's ReadTimeout must be longer than WAIT's timeout.
func NewSetNXWait(client *Client, options WaitOptions) (*Locker, error) {
	return NewSetNX(client).withWait("setnx-wait", options)
}

// withWait makes l follow each write with WAIT.
func (l *Locker) withWait(path string, o WaitOptions) (*Locker, error) {
	if err := o.validate(l.client); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	l.wait = &waitCommand{
		args:     []any{"wait", o.Replicas, o.Timeout.Milliseconds()},
		separate: o.RoundTrips == 2,
		check: func(reply any) error {
			if n, _ := reply.(int64); n < int64(o.Replicas) {
				return fmt.Errorf("%w: %v of %d within %v", lock.ErrUnreplicated, reply, o.Replicas, o.Timeout)
			}
			return nil
		},
	}
	return l, nil
}

// replyMargin is how much longer than WAIT's own timeout the client must wait
// for the reply. Otherwise it would give up just before the server answers.
const replyMargin = 100 * time.Millisecond

func (o WaitOptions) validate(client *Client) error {
	switch {
	case o.Replicas < 1:
		return fmt.Errorf("replicas is %d, must be at least 1", o.Replicas)
	case o.RoundTrips < 0 || o.RoundTrips > 2:
		return fmt.Errorf("round trips is %d, must be 1 or 2", o.RoundTrips)
	case o.Timeout < time.Millisecond:
		return fmt.Errorf("timeout is %v, must be at least 1ms (0 blocks forever)", o.Timeout)
	case client.readTimeout < o.Timeout+replyMargin:
		return fmt.Errorf("read timeout %v must exceed the timeout %v by %v", client.readTimeout, o.Timeout, replyMargin)
	}
	return nil
}
