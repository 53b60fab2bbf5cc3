package topology

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"lockcost/bench/internal/poll"
	"lockcost/env"
	"lockcost/results"
)

// ClusterSlot is the hash slot of all keys in a trial on a cluster. It belongs to the first
// shard, which the faults hit. Locks on healthy shards would hide its outage.
const ClusterSlot = 0

// witnessInterval is the resolution of a Cluster's milestones.
const witnessInterval = 10 * time.Millisecond

// Cluster is the shard of a Redis Cluster that owns ClusterSlot. A cluster publishes no
// events, so Cluster polls a witness: the last primary, which no scenario breaks.
type Cluster struct {
	*shard
	witness *redis.Client
	initial clusterView
	stop    func()

	mu         sync.Mutex
	switches   int
	milestones map[results.Timing]int64
}

// clusterView is the state of the cluster according to one node.
type clusterView struct {
	owner  string // of ClusterSlot
	epoch  int64  // incremented by each election
	failed bool   // a majority has marked a primary as FAIL
}

func openCluster(ctx context.Context, shard *shard) (_ Replicated, err error) {
	c := &Cluster{shard: shard, milestones: map[results.Timing]int64{}}
	if err := c.AwaitHealthy(ctx, SettleTimeout); err != nil {
		return nil, err
	}
	c.witness = c.redis.Client(c.redis.Shards[len(c.redis.Shards)-1].Primary)
	if c.initial, err = c.view(ctx, c.witness); err != nil {
		return nil, errors.Join(err, c.witness.Close())
	}
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	wg.Go(func() { c.watch(ctx) })
	c.stop = func() {
		cancel()
		wg.Wait()
	}
	return c, nil
}

func (c *Cluster) view(ctx context.Context, node *redis.Client) (v clusterView, err error) {
	text, err := node.ClusterInfo(ctx).Result()
	if err != nil {
		return v, err
	}
	info := env.ParseInfo(text)
	v.failed = info["cluster_slots_fail"] != "0"
	if v.epoch, err = strconv.ParseInt(info["cluster_current_epoch"], 10, 64); err != nil {
		return v, err
	}
	shards, err := env.ReadShards(ctx, node)
	for _, s := range shards {
		if s.Owns(ClusterSlot) {
			v.owner = c.servers.nodeAt(s.Primary)
			return v, nil
		}
	}
	return v, cmp.Or(err, errors.New("the slot is unassigned"))
}

// watch records the milestones of the failover.
func (c *Cluster) watch(ctx context.Context) {
	previous := c.initial
	for poll.Sleep(ctx, witnessInterval) == nil {
		v, err := c.view(ctx, c.witness)
		if err != nil {
			continue
		}
		c.mu.Lock()
		if v.failed && !previous.failed && c.switches == 0 {
			c.milestones[results.Detected] = c.config.Clock.Now()
		}
		if v.owner != previous.owner {
			c.switches++
			c.milestones[results.Announced] = c.config.Clock.Now()
		}
		c.mu.Unlock()
		previous = v
	}
}

// Milestones implements Topology.
func (c *Cluster) Milestones(afterNS int64) map[results.Timing]int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	reached := maps.Clone(c.milestones)
	maps.DeleteFunc(reached, func(_ results.Timing, ns int64) bool { return ns < afterNS })
	return reached
}

// Switches returns how often ClusterSlot has changed its owner.
func (c *Cluster) Switches() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.switches
}

// Failovers counts the elections in all shards.
func (c *Cluster) Failovers(ctx context.Context) (int64, error) {
	v, err := c.view(ctx, c.witness)
	return v.epoch - c.initial.epoch, err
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
			v, err := c.view(ctx, c.servers.Redis(node))
			if err != nil {
				return fmt.Errorf("%s: %w", node, err)
			}
			if v.owner != c.primary {
				return fmt.Errorf("%s assigns the slot to %s, want %s", node, v.owner, c.primary)
			}
		}
		return env.CheckClusterState(ctx, c.servers.Redis(c.primary))
	})
}

// AwaitSwitch implements Replicated. After an error there is no primary.
func (c *Cluster) AwaitSwitch(ctx context.Context, old string, _ int64, timeout time.Duration) error {
	c.primary = ""
	return poll.Until(ctx, timeout, func() error {
		v, err := c.view(ctx, c.witness)
		if err != nil {
			return err
		}
		if v.owner == old {
			return fmt.Errorf("%s still owns the slot after %d elections", old, v.epoch-c.initial.epoch)
		}
		c.primary = v.owner
		return nil
	})
}

// Close implements Topology.
func (c *Cluster) Close() {
	c.stop()
	_ = c.witness.Close()
}
