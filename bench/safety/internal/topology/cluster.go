package topology

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"lockcost/bench/internal/poll"
	"lockcost/env"
)

// ClusterSlot is the hash slot of all keys in a trial on a cluster. It belongs to the first
// shard, which the faults hit. Locks on healthy shards would hide its outage.
const ClusterSlot = 0

// Cluster is the shard of a Redis Cluster that owns ClusterSlot.
type Cluster struct {
	*shard
	firstEpoch int64
	stop       func()
}

// watch starts to poll the primaries, since a cluster publishes no events.
func (c *Cluster) watch(ctx context.Context) (err error) {
	if c.firstEpoch, err = c.epoch(ctx); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	wg.Go(func() { c.observer.Run(ctx) })
	c.stop = func() {
		cancel()
		wg.Wait()
	}
	return nil
}

// epoch returns the number that each election increments. It asks the last primary, which
// no scenario breaks.
func (c *Cluster) epoch(ctx context.Context) (int64, error) {
	witness := c.servers.nodeAt(c.redis.Shards[len(c.redis.Shards)-1].Primary)
	text, err := c.servers.Redis(witness).ClusterInfo(ctx).Result()
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(env.ParseInfo(text)["cluster_current_epoch"], 10, 64)
}

// owner returns the owner of ClusterSlot according to a node.
func (c *Cluster) owner(ctx context.Context, node string) (string, error) {
	shards, err := env.ReadShards(ctx, c.servers.Redis(node))
	for _, s := range shards {
		if s.Owns(ClusterSlot) {
			return c.servers.nodeAt(s.Primary), nil
		}
	}
	return "", cmp.Or(err, errors.New("the slot is unassigned"))
}

// Failovers counts the elections in all shards.
func (c *Cluster) Failovers(ctx context.Context) (int64, error) {
	epoch, err := c.epoch(ctx)
	return epoch - c.firstEpoch, err
}

// AwaitHealthy implements Topology.
func (c *Cluster) AwaitHealthy(ctx context.Context, timeout time.Duration) error {
	if err := c.AwaitReplicas(ctx, len(c.redis.Replicas), timeout); err != nil {
		return err
	}
	return c.AwaitAgreement(ctx)
}

// AwaitAgreement implements Replicated.
func (c *Cluster) AwaitAgreement(ctx context.Context) error {
	return poll.Until(ctx, SettleTimeout, func() error {
		for _, other := range c.redis.Shards[1:] {
			node := c.servers.nodeAt(other.Primary)
			owner, err := c.owner(ctx, node)
			if err != nil {
				return fmt.Errorf("%s: %w", node, err)
			}
			if owner != c.primary {
				return fmt.Errorf("%s assigns the slot to %s, want %s", node, owner, c.primary)
			}
		}
		return env.CheckClusterState(ctx, c.servers.Redis(c.primary))
	})
}

// Close implements Topology.
func (c *Cluster) Close() {
	c.stop()
	c.observer.Close()
}
