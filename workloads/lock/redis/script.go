package redis

import (
	"context"
	"slices"

	"github.com/redis/go-redis/v9"
)

// script is a Lua script with its digest. It replaces redis.Script, which does not work in a pipeline. There its
// Run cannot fall back to EVAL, and its Load overwrites the digest with a reply that is still empty.
type script struct{ source, sha string }

func newScript(source string) script { return script{source, redis.NewScript(source).Hash()} }

// eval is like do for a script. If the server has not cached it, eval resends it in full,
// together with wait. args are the number of keys, the keys, and the arguments.
func (c *Client) eval(ctx context.Context, key string, wait *waitCommand, s script, args ...any) (*redis.Cmd, error) {
	cmd, err := c.do(ctx, key, wait, slices.Concat([]any{"evalsha", s.sha}, args)...)
	if err != nil && redis.HasErrorPrefix(err, "NOSCRIPT") {
		return c.do(ctx, key, wait, slices.Concat([]any{"eval", s.source}, args)...)
	}
	return cmd, err
}
