package redis

import (
	"context"
	"fmt"
	"time"

	"lockcost/workloads/lock"
)

// waitCommand is WAIT or WAITAOF: it blocks until the last write on its connection is
// acknowledged.
type waitCommand struct {
	args     []any
	separate bool                  // sent in a second round trip, and only if the lock was written
	check    func(reply any) error // returns nil or ErrUnreplicated
}

// WaitOptions configures how a lock waits for replicas. The zero value is invalid.
type WaitOptions struct {
	Replicas int           // at least 1
	Timeout  time.Duration // WAIT's timeout, at least 1 ms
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
	wait, err := options.wait("setnx-wait", client)
	if err != nil {
		return nil, err
	}
	return &Locker{client: client, wait: wait}, nil
}

func (o WaitOptions) wait(path string, client *Client) (*waitCommand, error) {
	switch {
	case o.Replicas < 1:
		return nil, fmt.Errorf("%s: replicas is %d, must be at least 1", path, o.Replicas)
	case o.RoundTrips < 0 || o.RoundTrips > 2:
		return nil, fmt.Errorf("%s: round trips is %d, must be 1 or 2", path, o.RoundTrips)
	}
	return &waitCommand{
		args:     []any{"wait", o.Replicas, o.Timeout.Milliseconds()},
		separate: o.RoundTrips == 2,
		check: func(reply any) error {
			if n, _ := reply.(int64); n < int64(o.Replicas) {
				return fmt.Errorf("%w: %v of %d within %v", lock.ErrUnreplicated, reply, o.Replicas, o.Timeout)
			}
			return nil
		},
	}, checkTimeout(path, "WAIT", client, o.Timeout)
}

// replyMargin is how much longer than WAIT's own timeout the client must wait
// for the reply. Otherwise it would give up just before the server answers.
const replyMargin = 100 * time.Millisecond

// checkTimeout rejects a timeout that rounds to 0, which blocks forever, or that exceeds
// the read timeout.
func checkTimeout(path, command string, client *Client, timeout time.Duration) error {
	if timeout < time.Millisecond {
		return fmt.Errorf("%s: %s timeout is %v, must be at least 1ms (0 blocks forever)", path, command, timeout)
	}
	if client.readTimeout < timeout+replyMargin {
		return fmt.Errorf("%s: read timeout %v must exceed the %s timeout %v by %v",
			path, client.readTimeout, command, timeout, replyMargin)
	}
	return nil
}

// Trace records how one operation spent its time in the lock. Like a pool.Trace
// it is passed in a context, and is reset before each operation.
type Trace struct {
	// Wait is the time from sending WAIT to its reply. It is 0 if WAIT was not
	// sent separately, as in a pipeline.
	Wait time.Duration
}

type traceKey struct{}

// WithTrace returns a context whose lockers record into t.
func WithTrace(ctx context.Context, t *Trace) context.Context {
	return context.WithValue(ctx, traceKey{}, t)
}

// traceWait records the duration of f in the context's Trace, if any.
func traceWait(ctx context.Context, f func()) {
	start := time.Now()
	f()
	if t, ok := ctx.Value(traceKey{}).(*Trace); ok {
		t.Wait = time.Since(start)
	}
}
