package failover

import (
	"context"
	"slices"
	"time"

	"lockcost/bench/safety/internal/topology"
	"lockcost/env"
	"lockcost/env/poll"
)

var (
	lostNode         = named("redlock-3")
	unreachableNodes = named("redlock-4", "redlock-5") // the first client cannot reach them in node-empty
)

func followers(t *trial) []string  { return except(members(t), leader(t)[0]) }
func otherNodes(t *trial) []string { return except(members(t), lostNode(t)[0]) }

func except(all []string, node string) []string {
	return slices.DeleteFunc(all, func(n string) bool { return n == node })
}

// isolateLeader black-holes the traffic between the leader and its followers, in both
// directions.
func isolateLeader(ctx context.Context, t *trial) error {
	if t.cell.path.Service().PeerRoutes {
		return isolate(leader, followers)(ctx, t)
	}
	// All members dial a follower through the same proxy. That proxy can recognize a connection from the leader
	// only by the leader's address, which the leader sends when it connects. So reset the open connections
	// first, to make it connect again.
	fromLeader := env.RouteState{HoldFrom: t.stack.Network.Address(env.Peers, leader(t)[0])}
	return sequence(
		network(blackHole, peers, leader), network(reset, peers, followers), network(fromLeader, peers, followers),
	)(ctx, t)
}

// requireSplit checks that the old leader has not heard of its successor.
func requireSplit(ctx context.Context, t *trial) error {
	if t.topology.AwaitHealthy(ctx, 0) == nil {
		return inconclusive("the old leader still reached the other members")
	}
	return nil
}

// awaitBareMajority retries requireBareMajority for a while. A slow ledger may have delayed the release of
// older locks, which are still on all nodes.
func awaitBareMajority(ctx context.Context, t *trial) error {
	return poll.Until(ctx, topology.SettleTimeout, func() error { return requireBareMajority(ctx, t) })
}

// requireBareMajority checks that the first client holds locks, and that none is on
// a Redlock node that it cannot reach.
func requireBareMajority(ctx context.Context, t *trial) error {
	held := t.traffic.Clients[0].Held(t.clock.Now())
	if len(held) == 0 {
		return inconclusive("the first client holds no lock")
	}
	for _, node := range unreachableNodes(t) {
		locks, err := t.servers.Locks(ctx, node)
		if err != nil {
			return err
		}
		if n := len(held) - len(locks.Missing(held)); n > 0 {
			return inconclusive("%d locks of the first client are on %s, which it cannot reach", n, node)
		}
	}
	return nil
}

// requireEmptyNode checks that the restarted Redlock node has lost its locks. Up to half of them may exist
// again, because a competing client writes its lock to every node before it learns that it has no majority.
func requireEmptyNode(ctx context.Context, t *trial) error {
	node := lostNode(t)[0]
	locks, err := t.servers.Locks(ctx, node)
	if err != nil {
		return err
	}
	held := t.traffic.Held(t.evidence.FaultNS)
	if surviving := len(held) - len(locks.Missing(held)); 2*surviving > len(held) {
		return inconclusive("%s restarted with %d of %d locks", node, surviving, len(held))
	}
	return nil
}

// awaitService runs once the servers accept writes again. It records that time and the lost locks, and waits
// until locks are granted again and every order that was locked at the fault has been requested a second time.
var awaitService = sequence(recordWritable, recordLost, awaitGrant, awaitSecondRequests)

// awaitElection waits until another member of an ensemble leads.
func awaitElection(ctx context.Context, t *trial) error {
	if err := t.topology.(*topology.Ensemble).AwaitElection(ctx); err != nil {
		return inconclusive("%v", err)
	}
	return nil
}

// rejoin returns a step that brings servers back with restore, and waits until all are healthy.
func rejoin(restore step) step {
	return func(ctx context.Context, t *trial) error {
		if err := restore(ctx, t); err != nil {
			return err
		}
		if err := t.topology.AwaitHealthy(ctx, topology.RecoveryTimeout); err != nil {
			return inconclusive("the servers did not recover: %v", err)
		}
		return nil
	}
}

// noQuorumTime is how long the majority of the servers stays down. It is long enough for the first acquisitions
// to time out, and for their clients to give up on removing the locks that they may have written.
const noQuorumTime = 3 * time.Second
