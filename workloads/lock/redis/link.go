package redis

import (
	"context"

	"github.com/redis/go-redis/v9"
)

// A link carries commands to one server. It is all that the lockers know about pools and shared connections.
type link interface {
	// roundTrip pipelines commands on one connection. Each records its own reply or error.
	roundTrip(ctx context.Context, cmds ...*redis.Cmd)
	release()
}

// link returns a link to n. If it is sticky, all its round trips use the same connection, and the caller must release
// it.
func (n *node) link(sticky bool) link {
	switch {
	case n.shared != nil:
		return n.shared.get()
	case sticky:
		return pooledLink{n.Conn()}
	}
	return pooledLink{n.Client}
}

// pooledLink is a go-redis pool or one of its connections.
type pooledLink struct {
	to interface {
		Process(context.Context, redis.Cmder) error
		Pipeline() redis.Pipeliner
	}
}

func (l pooledLink) roundTrip(ctx context.Context, cmds ...*redis.Cmd) {
	if len(cmds) == 1 {
		_ = l.to.Process(ctx, cmds[0])
		return
	}
	pipe := l.to.Pipeline() // not TxPipeline: WAIT does not block inside MULTI
	for _, cmd := range cmds {
		_ = pipe.Process(ctx, cmd)
	}
	_, err := pipe.Exec(ctx)
	for _, cmd := range cmds {
		if cmd.Err() == nil && cmd.Val() == nil {
			cmd.SetErr(err) // go-redis does not copy a handshake error to the commands
		}
	}
}

func (l pooledLink) release() {
	if conn, ok := l.to.(*redis.Conn); ok {
		_ = conn.Close() // returns it to the pool
	}
}
