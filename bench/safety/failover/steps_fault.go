package failover

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/redis/go-redis/v9"
	"golang.org/x/sync/errgroup"

	"lockcost/bench/internal/poll"
	"lockcost/bench/safety/internal/topology"
	"lockcost/env"
	"lockcost/env/proxy"
	"lockcost/workloads"
)

// each returns a step that acts on several nodes at once.
func each(targets nodes, do func(ctx context.Context, faults env.Faults, node string) error) step {
	return func(ctx context.Context, t *trial) error {
		var g errgroup.Group
		for _, node := range targets(t) {
			g.Go(func() error { return do(ctx, t.stack.Faults, node) })
		}
		return g.Wait()
	}
}

func kill(targets nodes) step {
	return each(targets, func(_ context.Context, f env.Faults, node string) error { return f.Kill(node) })
}

// terminate begins a graceful shutdown.
func terminate(targets nodes) step {
	return each(targets, func(_ context.Context, f env.Faults, node string) error { return f.Terminate(node) })
}

// restart starts killed nodes again, and waits until they answer.
func restart(targets nodes) step {
	return each(targets, func(ctx context.Context, f env.Faults, node string) error {
		_, err := f.Restart(ctx, node)
		return err
	})
}

// sentinelFailover starts a failover as an operator does.
func sentinelFailover(options ...any) step {
	return func(ctx context.Context, t *trial) error {
		r := t.stack.Redis
		c := redis.NewClient(r.SentinelOptions(r.Sentinels[0]))
		defer c.Close()
		if err := c.Do(ctx, append([]any{"SENTINEL", "FAILOVER", r.MasterName}, options...)...).Err(); err != nil {
			return fmt.Errorf("SENTINEL FAILOVER on %s: %w", r.Sentinels[0], err)
		}
		return nil
	}
}

var (
	blackHole = env.RouteState{HoldRequests: true, HoldReplies: true}
	reset     = env.RouteState{Cut: true}
)

// network sets the state of the proxies from some nodes to others.
func network(state env.RouteState, from, to nodes) step { return setRoutes(state, from, to, false) }

func setRoutes(state env.RouteState, from, to nodes, bus bool) step {
	return func(ctx context.Context, t *trial) error {
		for _, source := range from(t) {
			for _, target := range to(t) {
				if err := t.stack.Network.Set(ctx, env.Route{From: source, To: target, Bus: bus}, state); err != nil {
					return err
				}
			}
		}
		return nil
	}
}

// isolate black-holes both routes, in both directions, between a node of a cluster or of
// ZooKeeper and its peers.
func isolate(node, peers nodes) step {
	return sequence(
		network(blackHole, peers, node), network(blackHole, node, peers),
		setRoutes(blackHole, peers, node, true), setRoutes(blackHole, node, peers, true),
	)
}

// setProxy sets the state of the first client's proxy to the ledger or the provider.
func setProxy(state env.RouteState) step {
	return func(ctx context.Context, t *trial) error { return t.proxy.SetState(ctx, 0, proxy.State(state)) }
}

// heal restores the network. Data that a proxy has held back is delivered.
func heal(ctx context.Context, t *trial) (err error) {
	if t.proxy != nil {
		err = t.proxy.SetState(ctx, 0, proxy.State{})
	}
	if t.stack.Network == nil {
		return err
	}
	return errors.Join(err, t.stack.Network.Heal(ctx))
}

// evictLocks writes cache entries with a TTL to every Redis primary, as another application
// would, until it has evicted the holder's locks. It gives up well before they would expire.
func evictLocks(ctx context.Context, t *trial) error {
	primaries := primary(t)
	if t.cell.path.Service() == workloads.RedlockNodes {
		primaries = members(t)
	}
	onAll := func(action string, do func(context.Context, *redis.Client) error) error {
		for _, node := range primaries {
			if err := do(ctx, t.servers.Redis(node)); err != nil {
				return fmt.Errorf("%s of %s: %w", action, node, err)
			}
		}
		return nil
	}
	if err := onAll("limiting the memory", limitMemory); err != nil {
		return err
	}
	err := poll.Until(ctx, t.cell.ttl()/2, func() error {
		return cmp.Or(onAll("filling the memory", fillMemory), requireLocksGone(ctx, t))
	})
	return cmp.Or(err, onAll("restoring the memory limit", func(ctx context.Context, c *redis.Client) error {
		return c.ConfigSet(ctx, "maxmemory", "0").Err()
	}))
}

// limitMemory sets maxmemory a little above the current usage, with the policy
// volatile-lru. That is the default of ElastiCache, and it may evict any key with
// a TTL. The default of Redis itself, noeviction, refuses writes instead.
func limitMemory(ctx context.Context, c *redis.Client) error {
	// There must be room for cache entries after the replication backlog has grown to its
	// default size of 1 MiB.
	const headroomBytes = 2 << 20
	info, err := c.Info(ctx, "memory").Result()
	if err != nil {
		return err
	}
	used, err := strconv.ParseInt(env.ParseInfo(info)["used_memory"], 10, 64)
	if err != nil {
		return fmt.Errorf("used_memory: %w", err)
	}
	if err := c.ConfigSet(ctx, "maxmemory-policy", "volatile-lru").Err(); err != nil {
		return err
	}
	return c.ConfigSet(ctx, "maxmemory", strconv.FormatInt(used+headroomBytes, 10)).Err()
}

// fillMemory writes 200 KiB of new cache entries, on a cluster to the shard under test.
func fillMemory(ctx context.Context, c *redis.Client) error {
	pipe, value := c.Pipeline(), make([]byte, 1<<10)
	for range 200 {
		pipe.Set(ctx, env.SlotTag(topology.ClusterSlot)+"cache:"+rand.Text(), value, time.Hour)
	}
	_, err := pipe.Exec(ctx)
	return err
}
