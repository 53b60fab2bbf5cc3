package failover

import (
	"context"
	"fmt"
	"time"

	"lockcost/bench/safety/internal/topology"
	"lockcost/env"
	"lockcost/env/poll"
	"lockcost/results/safety"
)

const (
	// DefaultNodeTimeout is the default of Plan.DownAfter on a cluster. Nodes fsync their state in the event
	// loop and do not answer meanwhile, so a shorter timeout causes spurious failovers.
	DefaultNodeTimeout = time.Second
	// stableNodeTimeout is a down-after, or node timeout, that is long enough to avoid spurious failovers. It
	// is for scenarios that do not need a failure to be detected.
	stableNodeTimeout = 5 * time.Second
)

// clusterScenarios are the faults that only a Redis Cluster has.
func clusterScenarios() []Scenario {
	const lag = 200 * time.Millisecond
	lagging := []step{network(env.RouteState{Delay: lag}, firstReplica, primary), wait(2 * lag)}
	handover := []step{
		awaitWrite(firstReplica), awaitAnnouncement, recordLostNow, awaitAttempts, awaitReleases, awaitHealthy,
	}
	return []Scenario{
		{
			Name: "minority-primary", Class: safety.ClassIsolation, Core: true,
			Summary: "a primary and the first client are partitioned from the rest of the cluster, then healed",
			Needs:   Needs{Replicas: 1, Network: true, ClientProxies: true, Pinned: true, Rate: 50},
			Fault: []step{
				network(blackHole, firstClient, clusterPeers), network(blackHole, secondClient, primary),
				isolate(primary, clusterPeers),
			},
			After: []step{outlastPartition, rejoin(heal)},
		},
		{
			Name: "cluster-failover", Variant: "lagging", Class: safety.ClassPlannedFailover, Core: true,
			Summary: "CLUSTER FAILOVER on a replica that lags by 200 ms",
			Needs:   Needs{Replicas: 1, Network: true, Rate: 50, DownAfter: stableNodeTimeout},
			Before:  lagging,
			Fault:   []step{clusterFailover()},
			After:   handover,
		},
		{
			Name: "cluster-failover", Variant: "takeover",
			Summary: "CLUSTER FAILOVER TAKEOVER on a replica that lags by 200 ms",
			Needs:   Needs{Replicas: 1, Network: true, Rate: 50, DownAfter: stableNodeTimeout},
			Before:  lagging,
			Fault:   []step{clusterFailover("TAKEOVER")},
			After:   handover,
		},
		{
			Name: "slot-migration", Class: safety.ClassPlannedFailover, Core: true,
			Summary: "the locks' slot moves to another shard under load, and stays half migrated for 1 s",
			Needs:   Needs{Replicas: 1, Hold: time.Second, DownAfter: stableNodeTimeout, Rate: 50},
			Fault:   []step{migrateSlot},
			After:   []step{awaitWrite(migrationTarget), recordLost, awaitReleases, awaitHealthy},
		},
	}
}

// clusterPeers selects all nodes of the cluster except the primary under test.
func clusterPeers(t *trial) []string { return t.servers.Names(t.stack.Redis.Addrs()[1:]...) }

func migrationTarget(t *trial) []string { return t.servers.Names(t.stack.Redis.Shards[1].Primary) }

// clusterFailover sends CLUSTER FAILOVER to the first replica.
func clusterFailover(options ...any) step {
	return func(ctx context.Context, t *trial) error {
		if err := t.servers.Redis(replicaOne).Do(ctx, append([]any{"CLUSTER", "FAILOVER"}, options...)...).Err(); err != nil {
			return fmt.Errorf("CLUSTER FAILOVER on %s: %w", replicaOne, err)
		}
		return nil
	}
}

// migrateSlot moves the slot of the locks to another shard. It pauses halfway, so that clients get ASK and
// TRYAGAIN replies.
func migrateSlot(ctx context.Context, t *trial) error {
	r := t.stack.Redis
	return env.MigrateSlot(ctx, r, topology.ClusterSlot, r.Primary, t.servers.Addr(migrationTarget(t)[0]), func() {
		_ = poll.Sleep(ctx, time.Second) // after a cancellation the next command fails
	})
}
