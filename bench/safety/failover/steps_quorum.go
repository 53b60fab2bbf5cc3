package failover

import (
	"context"
	"slices"
	"time"

	"lockcost/bench/internal/poll"
	"lockcost/bench/safety/internal/topology"
	"lockcost/env"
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
	// All members dial a follower through one proxy, which recognizes the leader by the address
	// that it introduces itself with. So the open connections are reset first.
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

// awaitBareMajority retries requireBareMajority for a while, because a slow ledger may have delayed
// the holders.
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

// requireEmptyNode checks that the restarted Redlock node has lost its locks. It may
// have some again: a client writes to every node before it learns that it is refused.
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

// awaitService is the steps to run once the servers accept writes again.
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

// noQuorumTime is long enough for the first acquisitions to time out, and for their clients to give up
// on the rollback.
const noQuorumTime = 3 * time.Second
