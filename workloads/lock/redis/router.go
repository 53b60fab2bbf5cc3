package redis

import (
	"cmp"
	"context"
	"time"

	"github.com/redis/go-redis/v9"
)

// A router maps keys to primaries. It is all that the lockers know about the topology.
type router interface {
	// route returns the primary that is believed to own key.
	route(key string) *node
	// redirect is called when a command on key failed. If the command was not executed
	// and belongs elsewhere, redirect returns where to resend it.
	redirect(key string, from *node, err error) (to target, ok bool)
	// tag returns the suffix that puts another key into the same hash slot as key, so that one command can use
	// both. It is "" without a cluster.
	tag(key string) string
	// tags returns every value of tag, grouped by primary.
	tags() map[*node][]string
	// nodes returns every server that the client has used.
	nodes() []*node
	// refresh rediscovers the topology.
	refresh(ctx context.Context) error
	close() error
}

// single routes every key to one primary, at a fixed address or behind Sentinel.
type single struct{ primary *node }

func (s single) route(string) *node            { return s.primary }
func (s single) tag(string) string             { return "" }
func (s single) tags() map[*node][]string      { return map[*node][]string{s.primary: {""}} }
func (s single) nodes() []*node                { return []*node{s.primary} }
func (s single) refresh(context.Context) error { return nil }
func (s single) close() error                  { return s.primary.Close() }

func (s single) redirect(string, *node, error) (target, bool) {
	return target{}, false
}

// waitCommand is WAIT or WAITAOF: it blocks until the last write on its connection is
// acknowledged.
type waitCommand struct {
	args     []any
	separate bool                  // sent in a second round trip, and only if the lock was written
	check    func(reply any) error // returns nil or ErrUnreplicated
}

// target is the destination of one attempt.
type target struct {
	node   *node
	asking bool // the node is importing the slot, so the command must follow ASKING
}

// send sends cmd and then wait, if any, on one connection.
func (t target) send(ctx context.Context, cmd *redis.Cmd, wait *waitCommand) error {
	conn := t.node.link(wait != nil && wait.separate)
	defer conn.release()
	first := []*redis.Cmd{cmd}
	if t.asking {
		first = []*redis.Cmd{redis.NewCmd(ctx, "asking"), cmd}
	}
	if wait == nil {
		conn.roundTrip(ctx, first...)
		return cmd.Err()
	}
	acks := redis.NewCmd(ctx, wait.args...)
	if wait.separate {
		trace, _ := ctx.Value(traceKey{}).(*Trace)
		trace = cmp.Or(trace, new(Trace))
		start := time.Now()
		conn.roundTrip(ctx, first...)
		if trace.Write = time.Since(start); cmd.Err() == nil {
			conn.roundTrip(ctx, acks)
			trace.Wait = time.Since(start) - trace.Write
		}
	} else {
		conn.roundTrip(ctx, append(first, acks)...)
	}
	if err := cmp.Or(cmd.Err(), acks.Err()); err != nil {
		return err
	}
	return wait.check(acks.Val())
}

// Trace records how long the parts of one acquire took. Like a pool.Trace it is passed in a context, and is reset
// before each operation.
type Trace struct {
	// Write and Wait are the times from sending the write and WAIT to their replies. They are 0 unless WAIT is sent
	// separately.
	Write, Wait time.Duration
}

type traceKey struct{}

// WithTrace returns a context whose lockers record into t.
func WithTrace(ctx context.Context, t *Trace) context.Context {
	return context.WithValue(ctx, traceKey{}, t)
}
