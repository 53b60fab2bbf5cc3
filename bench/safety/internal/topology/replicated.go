package topology

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"lockcost/bench/internal/primary"
	"lockcost/env"
	"lockcost/env/poll"
	"lockcost/workloads"
)

// ClusterSlot is the hash slot of all keys in a trial on a cluster. It belongs to the first shard, which is the one
// that the faults hit. If some locks were on healthy shards, their grants would hide the outage of this one.
const ClusterSlot = 0

// Replicated is a Redis primary whose replicas can be promoted: by Sentinels, or by the
// cluster in which it owns ClusterSlot.
type Replicated struct {
	servers  *Servers
	redis    env.Redis
	primary  string
	observer *primary.Observer

	firstEpoch int64 // the cluster's epoch at the start
	stop       context.CancelFunc
	polling    sync.WaitGroup
}

func openReplicated(ctx context.Context, servers *Servers) (_ *Replicated, err error) {
	r := &Replicated{servers: servers, redis: servers.stack.Redis, primary: servers.Primary()}
	if err = r.AwaitHealthy(ctx, SettleTimeout); err == nil && r.redis.IsCluster() {
		r.firstEpoch, err = r.epoch(ctx)
	}
	if err != nil {
		return nil, err
	}
	if r.observer, err = primary.Observe(ctx, r.redis, time.Now(), requestTimeout); err != nil {
		return nil, err
	}
	ctx, r.stop = context.WithCancel(ctx)
	if r.redis.IsCluster() { // unlike Sentinel, a cluster does not announce failovers, so poll it
		r.polling.Go(func() { r.observer.Run(ctx) })
	}
	return r, nil
}

// Close implements Topology.
func (r *Replicated) Close() {
	r.stop()
	r.polling.Wait()
	r.observer.Close()
}

// Leader implements Topology.
func (r *Replicated) Leader() string { return r.primary }

// Locks returns the locks on the Leader.
func (r *Replicated) Locks(ctx context.Context) (Locks, error) {
	return r.servers.Locks(ctx, r.primary)
}

// Failovers implements Topology. On a cluster it counts the elections in all shards.
func (r *Replicated) Failovers(ctx context.Context) (int64, error) {
	if !r.redis.IsCluster() {
		return r.observer.Attempts(), nil
	}
	epoch, err := r.epoch(ctx)
	return epoch - r.firstEpoch, err
}

// epoch returns the cluster's current epoch, which every election increments. It asks the primary of the last
// shard, which no scenario breaks.
func (r *Replicated) epoch(ctx context.Context) (int64, error) {
	witness := r.servers.nodeAt(r.redis.Shards[len(r.redis.Shards)-1].Primary)
	text, err := r.servers.Redis(witness).ClusterInfo(ctx).Result()
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(env.ParseInfo(text)["cluster_current_epoch"], 10, 64)
}

// Promoted returns the nodes that have become the primary, oldest first.
func (r *Replicated) Promoted() (nodes []string) {
	for _, c := range r.observer.Changes() {
		if node := r.servers.nodeAt(c.To.Addr); c.Shard == 0 && node != r.servers.nodeAt(c.From.Addr) {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// AwaitSwitch waits until clients can learn of a new primary, and makes it the Leader.
func (r *Replicated) AwaitSwitch(ctx context.Context, timeout time.Duration) error {
	return poll.Until(ctx, timeout, func() error {
		if nodes := r.Promoted(); nodes != nil {
			r.primary = nodes[0]
			return nil
		}
		return errors.New("the primary has not changed")
	})
}

// Probe reports whether one of the nodes accepts a write. The first node that does becomes the Leader.
func (r *Replicated) Probe(ctx context.Context, nodes []string) bool {
	for _, node := range nodes {
		if r.servers.write(ctx, node) == nil {
			r.primary = node
			return true
		}
	}
	return false
}

// Alone reports whether the Leader is the only node that is up. Any other running node counts, even if
// it is not a replica yet, because it will be reconfigured without an operator.
func (r *Replicated) Alone(ctx context.Context) bool {
	return !slices.ContainsFunc(r.servers.Of(workloads.Redis), func(node string) bool {
		return node != r.primary && r.servers.Redis(node).Ping(ctx).Err() == nil
	})
}

// AwaitHealthy implements Topology.
func (r *Replicated) AwaitHealthy(ctx context.Context, timeout time.Duration) error {
	if err := r.AwaitReplicas(ctx, len(r.redis.Replicas), timeout); err != nil {
		return err
	}
	return r.AwaitAgreement(ctx)
}

// AwaitReplicas waits until the Leader has n replicas online.
func (r *Replicated) AwaitReplicas(ctx context.Context, n int, timeout time.Duration) error {
	return poll.Until(ctx, timeout, func() error {
		info, err := env.ReadInfo(ctx, r.servers.Redis(r.primary), "replication")
		if online := env.OnlineReplicas(info); err == nil && online < n {
			return fmt.Errorf("%d of %d replicas are online", online, n)
		}
		return err
	})
}

// AwaitAgreement waits until all Sentinels, or the other primaries of a cluster, report the Leader as the primary.
func (r *Replicated) AwaitAgreement(ctx context.Context) error {
	if r.redis.IsCluster() {
		return poll.Until(ctx, SettleTimeout, func() error { return r.checkCluster(ctx) })
	}
	leads := func(addr string) bool { return r.servers.nodeAt(addr) == r.primary }
	return r.redis.AwaitSentinels(ctx, SettleTimeout, leads)
}

// checkCluster checks that the other primaries assign ClusterSlot to the Leader, and that the Leader
// accepts requests.
func (r *Replicated) checkCluster(ctx context.Context) error {
	leads := func(s env.Shard) bool { return s.Owns(ClusterSlot) && r.servers.nodeAt(s.Primary) == r.primary }
	for _, other := range r.redis.Shards[1:] {
		node := r.servers.nodeAt(other.Primary)
		if shards, err := env.ReadShards(ctx, r.servers.Redis(node)); !slices.ContainsFunc(shards, leads) {
			return errors.Join(fmt.Errorf("%s does not assign the slot to %s", node, r.primary), err)
		}
	}
	return env.CheckClusterState(ctx, r.servers.Redis(r.primary))
}
