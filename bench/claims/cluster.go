package claims

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
	"golang.org/x/sync/errgroup"

	"lockcost/env"
)

var waitCluster = Claim{
	ID:        "wait-cluster",
	Statement: "With go-redis's ClusterClient, SET followed by WAIT confirms that a replica has the lock.",
	Method: "Pause the replica of one of three shards, and take 60 locks on that shard with SET and `WAIT 1 100`: " +
		"as two calls, as a pipeline, and as a pipeline on `MasterForKey`.",
	Needs:    []Need{Cluster},
	Estimate: 6 * time.Second,
	experiment: newExperiment(
		withStack(env.Spec{Topology: env.TopologyCluster, Replicas: 1}, measureClusterWaits), judgeClusterWaits),
}

// clusterWaits counts the locks for which WAIT reported a replica, out of Attempts each.
type clusterWaits struct {
	Library  string `json:"go_redis_version"`
	Attempts int64  `json:"attempts"`
	Healthy  int64  `json:"healthy"` // the control: on MasterForKey, before the replica was paused

	Sequential   int64 `json:"sequential"`
	Pipelined    int64 `json:"pipelined"`
	MasterForKey int64 `json:"master_for_key"`
}

func measureClusterWaits(ctx context.Context, r *runner, stack *env.Stack) (m clusterWaits, err error) {
	shard := stack.Redis.Shards[0]
	keyPrefix := prefix + env.SlotTag(shard.Slots[0].Start)
	m = clusterWaits{Library: redis.Version(), Attempts: 60}
	c := redis.NewClusterClient(&redis.ClusterOptions{Addrs: stack.Redis.Addrs()})
	defer c.Close()
	owner, err := c.MasterForKey(ctx, keyPrefix)
	if err != nil {
		return m, err
	}
	// count does nothing once err is set.
	count := func(name string, client redis.UniversalClient, pipelined bool) int64 {
		if err != nil {
			return 0
		}
		var confirmed atomic.Int64
		var g errgroup.Group
		g.SetLimit(10)
		for i := range m.Attempts {
			g.Go(func() error {
				acks, err := setAndWait(ctx, client, fmt.Sprint(keyPrefix, name, i), pipelined)
				confirmed.Add(min(acks, 1))
				return err
			})
		}
		err = g.Wait()
		return confirmed.Load()
	}
	m.Healthy = count("healthy", owner, true)
	if err := stack.Faults.Pause(stack.NodeAt(shard.Replicas[0]).Name); err != nil {
		return m, err
	}
	r.watch("taking locks on a shard whose replica is paused")
	m.Sequential = count("sequential", c, false)
	m.Pipelined = count("pipelined", c, true)
	m.MasterForKey = count("owner", owner, true)
	return m, err
}

// setAndWait takes a lock and returns the reply to WAIT.
func setAndWait(ctx context.Context, c redis.UniversalClient, key string, pipelined bool) (int64, error) {
	wait := redis.NewIntCmd(ctx, "wait", 1, waitTimeout.Milliseconds())
	var err error
	if pipelined {
		_, err = c.Pipelined(ctx, func(p redis.Pipeliner) error {
			p.SetNX(ctx, key, "owner", time.Minute)
			return p.Process(ctx, wait)
		})
	} else if err = c.SetNX(ctx, key, "owner", time.Minute).Err(); err == nil {
		err = c.Process(ctx, wait)
	}
	return wait.Val(), err
}

func (m clusterWaits) String() string {
	return fmt.Sprintf("With the lock's replica paused, go-redis %s confirmed %d of %d locks as two calls, "+
		"%d as a pipeline, and %d as a pipeline on MasterForKey.",
		m.Library, m.Sequential, m.Attempts, m.Pipelined, m.MasterForKey)
}

// judgeClusterWaits needs no threshold: a paused replica cannot acknowledge, so every
// confirmation is false.
func judgeClusterWaits(m clusterWaits) Judgment {
	switch {
	case m.Healthy == 0:
		return notRun("the replica acknowledged nothing even before it was paused")
	case m.MasterForKey > 0:
		return notRun("the lock's own primary counted a replica, so the pause had no effect")
	case m.Pipelined > 0:
		return fails("WAIT has no key, so the client sends it to any shard; pipeline both commands on MasterForKey, " +
			"and follow MOVED and ASK yourself")
	case m.Sequential > 0:
		return limited("only in a pipeline")
	}
	return holds("no lock was confirmed without its replica")
}
