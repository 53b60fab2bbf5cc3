package redis

import (
	"context"
	"errors"

	"lockcost/env"

	"github.com/redis/go-redis/v9"
)

// A router maps keys to primaries. It is all that the lockers know about the topology.
type router interface {
	// route returns the primary that is believed to own key.
	route(key string) *node
	// redirect is called when a command on key failed. If the command was not executed
	// and belongs elsewhere, redirect returns where to resend it.
	redirect(key string, from *node, err error) (to target, ok bool)
	// tag returns the suffix that lets another key share a command with key.
	tag(key string) string
	// tags returns every value of tag, grouped by primary.
	tags() map[*node][]string
	// refresh rediscovers the topology.
	refresh(ctx context.Context) error
	close() error
}

// node is a connection pool to one server.
type node struct {
	*redis.Client
	name string // for error messages
	user string // the ACL user, for error messages

	unavailable env.Unavailable
}

// single routes every key to one primary, at a fixed address or behind Sentinel.
type single struct{ primary *node }

func (s single) route(string) *node            { return s.primary }
func (s single) tag(string) string             { return "" }
func (s single) tags() map[*node][]string      { return map[*node][]string{s.primary: {""}} }
func (s single) refresh(context.Context) error { return nil }
func (s single) close() error                  { return s.primary.Close() }

func (s single) redirect(string, *node, error) (target, bool) {
	return target{}, false
}

// maxRedirects ends the loop between nodes that disagree about a slot's owner.
const maxRedirects = 5

// do sends a command to the primary that owns key, following redirections. If wait is not
// nil, it follows each attempt on the same connection. The error is the command's, or else
// that of wait.
func (c *Client) do(ctx context.Context, key string, wait *waitCommand, args ...any) (*redis.Cmd, error) {
	to := target{node: c.router.route(key)}
	for redirects := 0; ; redirects++ {
		cmd := redis.NewCmd(ctx, args...)
		err := to.send(ctx, cmd, wait)
		if cmd.Err() == nil || errors.Is(cmd.Err(), redis.Nil) || redirects == maxRedirects {
			return cmd, err
		}
		var ok bool
		if to, ok = c.router.redirect(key, to.node, cmd.Err()); !ok {
			return cmd, err
		}
	}
}

// target is the destination of one attempt.
type target struct {
	node   *node
	asking bool // the node is importing the slot, so the command must follow ASKING
}

// send sends cmd and then wait, if any, on one connection.
func (t target) send(ctx context.Context, cmd *redis.Cmd, wait *waitCommand) error {
	if wait == nil {
		return t.roundTrip(ctx, t.node, cmd, nil)
	}
	acks := redis.NewCmd(ctx, wait.args...)
	if wait.separate {
		conn := t.node.Conn()
		defer conn.Close()
		if err := t.roundTrip(ctx, conn, cmd, nil); err != nil {
			return err
		}
		traceWait(ctx, func() { _ = conn.Process(ctx, acks) })
	} else if err := t.roundTrip(ctx, t.node, cmd, acks); err != nil {
		return err
	}
	if err := acks.Err(); err != nil {
		return err
	}
	return wait.check(acks.Val())
}

// processor is a connection pool or one of its connections.
type processor interface {
	Process(context.Context, redis.Cmder) error
	Pipeline() redis.Pipeliner
}

// roundTrip pipelines cmd with next, which may be nil, and returns cmd's error.
func (t target) roundTrip(ctx context.Context, p processor, cmd, next *redis.Cmd) error {
	if !t.asking && next == nil {
		return p.Process(ctx, cmd)
	}
	pipe := p.Pipeline() // not TxPipeline: WAIT does not block inside MULTI
	if t.asking {
		pipe.Do(ctx, "asking")
	}
	if next == nil {
		_ = pipe.Process(ctx, cmd)
	} else {
		_ = pipe.BatchProcess(ctx, cmd, next)
	}
	if _, err := pipe.Exec(ctx); cmd.Err() == nil && cmd.Val() == nil {
		cmd.SetErr(err) // go-redis does not copy a handshake error to the commands
	}
	return cmd.Err()
}
