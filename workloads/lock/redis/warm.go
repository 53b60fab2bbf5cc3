package redis

import (
	"context"
	"fmt"

	"github.com/redis/go-redis/v9"

	"lockcost/env"
	"lockcost/workloads/pool"
)

// WarmUp checks that every primary answers, loads the lockers' scripts, and sees to it that some connections to each
// primary are open. It dials only those that are missing, and no more than the pool holds.
func (c *Client) WarmUp(ctx context.Context, connections int) error {
	if err := c.connect(ctx); err != nil {
		return err
	}
	if err := c.LoadScripts(ctx); err != nil {
		return err
	}
	return c.fill(ctx, connections)
}

// LoadScripts caches the lockers' scripts on every primary, so that none is sent in full
// during a measurement.
func (c *Client) LoadScripts(ctx context.Context) error {
	return c.forEachPrimary(ctx, func(n *node, _ string) error {
		if n.unavailable[env.CmdScript] != "" {
			return nil // the first call, during the warm-up, falls back to EVAL
		}
		var cmds []*redis.Cmd
		for _, s := range []script{releaseScript, setnxScript, fencingScript, extendScript, redsyncRelease} {
			cmds = append(cmds, redis.NewCmd(ctx, "script", "load", s.source))
		}
		n.link(false).roundTrip(ctx, cmds...)
		for _, cmd := range cmds {
			if err := cmd.Err(); err != nil {
				return fmt.Errorf("loading scripts into %s: %w", n.name, n.explainACL(err, "SCRIPT LOAD"))
			}
		}
		return nil
	})
}

// Fill opens every connection to every primary, so that none is opened during a measurement.
func (c *Client) Fill(ctx context.Context) error { return c.fill(ctx, c.PoolSize()) }

func (c *Client) fill(ctx context.Context, connections int) error {
	for n := range c.router.tags() {
		// Those that are open get a PING too, or the idle timeout of a server or a proxy would close them unnoticed.
		count := min(max(connections, int(n.PoolStats().TotalConns)), c.PoolSize())
		err := n.eachConnection(ctx, count, func(ctx context.Context, conn *redis.Conn) (func(), error) {
			return nil, ping(ctx, pooledLink{conn})
		})
		if err != nil {
			return classify(err)
		}
	}
	return nil
}

// eachConnection calls f once with each of count connections to n. When all calls have returned, it
// calls the functions that they returned, if any, while their connections are still reserved.
func (n *node) eachConnection(ctx context.Context, count int,
	f func(context.Context, *redis.Conn) (undo func(), err error)) error {
	server := pool.Server{Name: "Redis at " + n.name, Owned: n.owned}
	return pool.Fill(ctx, server, count, func(ctx context.Context) (func(), error) {
		if err := n.enter(ctx); err != nil {
			return nil, err
		}
		conn := n.Conn()
		undo, err := f(ctx, conn)
		put := func() {
			if undo != nil {
				undo()
			}
			_ = conn.Close() // returns it to go-redis's pool
			n.leave()
		}
		if err != nil {
			put()
			return nil, err
		}
		return put, nil
	})
}
