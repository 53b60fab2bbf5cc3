package redis

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/redis/go-redis/v9"

	"lockcost/env"
)

// keysPerRoundTrip is the length of Remove's pipelines. One round trip for each key would be
// slow at a high RTT.
const keysPerRoundTrip = 10_000

// keysPerCommand keeps an UNLINK from blocking the server.
const keysPerCommand = 500

// Remove deletes the given keys, whatever their values, and returns how many
// existed. It does not scan other keys, so it is fast even on a server with
// millions of them. After an error, some keys may have been deleted.
func (c *Client) Remove(ctx context.Context, keys []string) (int64, error) {
	byNode := map[*node][]string{}
	for _, key := range keys {
		n := c.router.route(key)
		byNode[n] = append(byNode[n], key)
	}
	var total int64
	var errs []error
	for n, keys := range byNode {
		for batch := range slices.Chunk(keys, keysPerRoundTrip) {
			deleted, err := c.unlink(ctx, n, batch)
			total += deleted
			if err != nil {
				errs = append(errs, fmt.Errorf("removing keys from %s: %w", n.name, n.explainACL(err, "UNLINK")))
				break
			}
		}
	}
	return total, errors.Join(errs...)
}

// unlink deletes keys from n in one round trip, plus one for each key that is redirected.
func (c *Client) unlink(ctx context.Context, n *node, keys []string) (deleted int64, err error) {
	if err := n.enter(ctx); err != nil {
		return 0, err
	}
	defer n.leave()
	bySlot := map[string][]string{}
	for _, key := range keys {
		tag := c.router.tag(key)
		bySlot[tag] = append(bySlot[tag], key)
	}
	pipe := n.Pipeline()
	sent := map[*redis.IntCmd][]string{}
	for _, keys := range bySlot {
		for chunk := range slices.Chunk(keys, keysPerCommand) {
			sent[pipe.Unlink(ctx, chunk...)] = chunk
		}
	}
	if _, err := pipe.Exec(ctx); err != nil && !slotMoved(err) {
		return 0, err
	}
	for cmd, keys := range sent {
		deleted += cmd.Val()
		if cmd.Err() == nil {
			continue
		}
		for _, key := range keys { // the keys of a migrating slot may be on either node
			cmd, err := c.do(ctx, key, nil, "unlink", key)
			if err != nil {
				return deleted, err
			}
			count, _ := cmd.Int64()
			deleted += count
		}
	}
	return deleted, nil
}

// Exists reports whether a key exists. It sends GET, because the minimal ACL lacks EXISTS.
func (c *Client) Exists(ctx context.Context, key string) (bool, error) {
	err := c.Do(ctx, key, "get", key).Err()
	switch {
	case err == nil, redis.HasErrorPrefix(err, "WRONGTYPE"):
		return true, nil
	case errors.Is(err, redis.Nil):
		return false, nil
	}
	return false, err
}

// Scan returns the keys that match a glob pattern on all primaries, possibly with
// duplicates. It walks the whole keyspace, so measurements must not use it.
func (c *Client) Scan(ctx context.Context, pattern string) (keys []string, err error) {
	err = c.forEachPrimary(ctx, func(n *node, _ string) error {
		it := n.Scan(ctx, 0, pattern, 500).Iterator()
		for it.Next(ctx) {
			keys = append(keys, it.Val())
		}
		switch err := it.Err(); {
		case env.IsDisconnect(err):
			return fmt.Errorf("%s closes the connection on SCAN: if it is a proxy, use the address of each backend", n.name)
		case err != nil:
			return n.explainACL(fmt.Errorf("SCAN on %s: %w", n.name, err), "SCAN")
		}
		return nil
	})
	return keys, err
}

// Do sends a command to the primary that owns key.
func (c *Client) Do(ctx context.Context, key string, args ...any) *redis.Cmd {
	cmd, err := c.do(ctx, key, nil, args...)
	cmd.SetErr(c.router.route(key).explainACL(err, aclName(cmd)))
	return cmd
}
