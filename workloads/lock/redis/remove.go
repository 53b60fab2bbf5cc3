package redis

import (
	"context"
	"fmt"
	"iter"
	"slices"

	"github.com/redis/go-redis/v9"
)

// Batch sizes for Remove. A single command would block the server, and one round trip per
// command would be slow at a high RTT.
const (
	keysPerCommand       = 500
	commandsPerRoundTrip = 20
)

// Remove deletes the given keys, whatever their values, and returns how many
// existed. It does not scan other keys, so it is fast even on a server with
// millions of them. After an error, some keys may have been deleted.
func (c *Client) Remove(ctx context.Context, keys iter.Seq[string]) (int64, error) {
	if err := c.enter(ctx); err != nil {
		return 0, err
	}
	defer c.leave()
	var deleted int64
	pipe := c.redis.Pipeline()
	for batch := range slices.Chunk(slices.Collect(keys), keysPerCommand) {
		pipe.Unlink(ctx, batch...)
		if pipe.Len() < commandsPerRoundTrip {
			continue
		}
		n, err := c.unlink(ctx, pipe)
		deleted += n
		if err != nil {
			return deleted, err
		}
	}
	n, err := c.unlink(ctx, pipe)
	return deleted + n, err
}

// unlink sends the pipeline's commands, if any, and empties it.
func (c *Client) unlink(ctx context.Context, pipe redis.Pipeliner) (deleted int64, err error) {
	cmds, err := pipe.Exec(ctx)
	for _, cmd := range cmds {
		deleted += cmd.(*redis.IntCmd).Val() // 0 if it failed
	}
	if err != nil {
		err = fmt.Errorf("removing keys from %s: %w", c.name, c.explainACL(err, "UNLINK"))
	}
	return deleted, err
}
