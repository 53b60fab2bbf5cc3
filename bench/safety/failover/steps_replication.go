package failover

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"time"

	"lockcost/workloads/lock/redis"
)

// replicationLag is how long a replica lags before the primary is killed.
const replicationLag = 400 * time.Millisecond

// stallReplication black-holes the replication to some replicas until the clients have granted or
// refused locks, and checks that these replicas lack them.
func stallReplication(targets nodes) step {
	return sequence(
		network(blackHole, targets, primary), writeMarker, awaitDecision(replicationLag), requireMarker(targets, false),
	)
}

// linkDownTime is the shortest time for which disconnectReplicas keeps the replicas disconnected.
const linkDownTime = 2 * time.Second

// disconnectReplicas is like stallReplication, but closes the connections, so the primary knows that it has no
// replica. It waits twice for the clients to grant or refuse locks, because Redisson notices that the replicas
// are gone only after a wait for them has failed, and may decide differently the second time.
var disconnectReplicas = sequence(
	network(reset, replicas, primary), writeMarker,
	awaitDecision(decisionWindow), awaitDecision(linkDownTime-decisionWindow), requireMarker(replicas, false),
)

const markerKey = "marker"

// writeMarker writes a marker key to the primary. Writes are replicated in order, so a replica that lacks the
// marker also lacks every later lock.
func writeMarker(ctx context.Context, t *trial) error {
	if err := t.servers.Redis(t.servers.Primary()).Set(ctx, t.prefix+markerKey, 1, 0).Err(); err != nil {
		return cmp.Or(requireNoFailover(ctx, t), fmt.Errorf("writing a marker to the primary: %w", err))
	}
	return nil
}

// requireMarker checks that all the nodes have the marker, or that none has.
func requireMarker(targets nodes, want bool) step {
	return func(ctx context.Context, t *trial) error {
		for _, node := range targets(t) {
			// Use KEYS, because a replica in a cluster would redirect EXISTS to its primary.
			switch keys, err := t.servers.Redis(node).Keys(ctx, t.prefix+markerKey).Result(); {
			case err != nil:
				return fmt.Errorf("reading the marker on %s: %w", node, err)
			case want && len(keys) == 0:
				return inconclusive("%s lacks a write, although its replication should work", node)
			case !want && len(keys) > 0:
				return inconclusive("%s received a write while its replication was blocked", node)
			}
		}
		return nil
	}
}

// requireUnacknowledged waits until some clients are blocked in WAIT. It then checks
// that the replica receives writes, and that the primary does not know it.
func requireUnacknowledged(ctx context.Context, t *trial) error {
	if err := sequence(writeMarker, wait(t.cell.plan.WaitTimeout*6/10))(ctx, t); err != nil {
		return err
	}
	conn := t.servers.Redis(t.servers.Primary()).Conn()
	defer conn.Close()
	if err := conn.Set(ctx, t.prefix+markerKey, 2, 0).Err(); err != nil {
		return err
	}
	switch n, err := conn.Wait(ctx, 1, 5*time.Millisecond).Result(); {
	case err != nil:
		return err
	case n > 0:
		return inconclusive("%d replicas acknowledged a write although their acknowledgments were held back", n)
	}
	return requireMarker(firstReplica, true)(ctx, t)
}

// restoreSecondReplica restarts the second replica as a replica of the new primary.
func restoreSecondReplica(ctx context.Context, t *trial) error {
	if err := restart(secondReplica)(ctx, t); err != nil || t.stack.Redis.IsCluster() {
		return err // in a cluster it learns of the new primary by gossip
	}
	host, port, _ := net.SplitHostPort(t.servers.Addr(t.topology.Leader()))
	if err := t.servers.Redis(replicaTwo).ReplicaOf(ctx, host, port).Err(); err != nil {
		return fmt.Errorf("REPLICAOF on %s: %w", replicaTwo, err)
	}
	return nil
}

// pastTokens is the value to which ageCounter sets the fencing counter: about a day of grants at 1000 per second.
const pastTokens = 100_000_000

// ageCounter sets the fencing counter as if it had been in use for a long time. If a restart reset a counter
// that is still small, it would regain its old value within the trial, and the trial would not show that the
// ledger keeps rejecting the new tokens.
func ageCounter(ctx context.Context, t *trial) error {
	return t.servers.Redis(t.servers.Primary()).Set(ctx, redis.CounterKey(t.prefix)+t.cell.hashTag(), pastTokens, 0).Err()
}
