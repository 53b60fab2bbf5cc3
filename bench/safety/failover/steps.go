package failover

import (
	"context"
	"fmt"
	"slices"
	"time"

	"lockcost/bench/internal/experiment"
	"lockcost/bench/safety/internal/topology"
	"lockcost/env"
	"lockcost/env/poll"
)

// step is one action of a scenario. This file has the steps that work with any topology. Steps whose names
// begin with "require" check a precondition, and return an inconclusiveError if it does not hold.
type step func(ctx context.Context, t *trial) error

// sequence returns a step that runs steps in order.
func sequence(steps ...step) step {
	return func(ctx context.Context, t *trial) error {
		for _, do := range steps {
			err := do(ctx, t)
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			if err != nil {
				return err
			}
		}
		return nil
	}
}

// inconclusiveError says why a trial shows nothing about its fault.
type inconclusiveError struct{ reason string }

func (e *inconclusiveError) Error() string { return e.reason }

func inconclusive(format string, args ...any) error {
	return &inconclusiveError{fmt.Sprintf(format, args...)}
}

// nodes selects some of a trial's servers or clients.
type nodes func(t *trial) []string

func union(a, b nodes) nodes { return func(t *trial) []string { return slices.Concat(a(t), b(t)) } }

func named(names ...string) nodes { return func(*trial) []string { return names } }

const (
	replicaOne = "replica-1"
	replicaTwo = "replica-2"
)

var (
	firstReplica  = named(replicaOne)
	secondReplica = named(replicaTwo)
	sentinels     = named(env.Sentinels)
	peers         = named(env.Peers)
	firstClient   = named(env.Clients[0])
	secondClient  = named(env.Clients[1])
)

// primary and replicas select the nodes that had these roles at the start of the trial, whereas leader selects
// the current primary or leader.
func primary(t *trial) []string  { return []string{t.servers.Primary()} }
func leader(t *trial) []string   { return []string{t.topology.Leader()} }
func replicas(t *trial) []string { return t.servers.Replicas() }
func members(t *trial) []string  { return t.servers.Of(t.cell.path.Service()) }
func majority(t *trial) []string { return members(t)[:len(members(t))/2+1] }

func otherReplicas(t *trial) []string { return replicas(t)[1:] }

// lockNodes selects the servers that give the path its locks and its tokens.
func lockNodes(t *trial) (names []string) {
	for _, s := range t.cell.path.Services() {
		names = append(names, t.servers.Of(s)...)
	}
	return names
}

func wait(d time.Duration) step {
	return func(ctx context.Context, _ *trial) error { return poll.Sleep(ctx, d) }
}

// requireProxies checks that replication does not bypass its proxies.
func requireProxies(ctx context.Context, t *trial) (err error) {
	if t.stack.Network != nil {
		err = t.stack.Network.Check(ctx)
	} else if t.cell.rtt > 0 {
		err = t.stack.Delayer.Check(ctx)
	}
	if err != nil {
		return inconclusive("%v", err)
	}
	return nil
}

const falseFailover = "a failover began that the scenario did not cause"

// requireNoFailover checks that the servers have not failed over by themselves, as
// they do on an overloaded machine.
func requireNoFailover(ctx context.Context, t *trial) error {
	n, err := t.topology.Failovers(ctx)
	if err != nil {
		return inconclusive("not every server was healthy: %v", err)
	}
	if n > 0 {
		return inconclusive(falseFailover)
	}
	return nil
}

func beginFault(_ context.Context, t *trial) error {
	t.evidence.FaultNS = t.clock.Now()
	return nil
}

// requireExpiry checks that the client's locks expire. A scenario that shortens the lease would
// otherwise give a lease to a client that has none. The lock of a dead holder would then expire in the
// trial, but stay forever in production.
func requireExpiry(_ context.Context, t *trial) error {
	if ttl := t.cell.scenario.Needs.TTL; ttl > 0 && t.cell.path.Lease(ttl) == 0 {
		return inconclusive("the client's locks never expire, so a dead holder blocks its order until an operator acts")
	}
	return nil
}

func recordInjected(_ context.Context, t *trial) error {
	t.injectedNS = t.clock.Now()
	return nil
}

func recordWritable(_ context.Context, t *trial) error {
	t.evidence.FirstWriteNS = t.clock.Now()
	return nil
}

// recordLost records the locks that clients still hold but that the servers no longer have, once the servers
// accept writes again. It does nothing if all locks from before the fault have been released by then.
func recordLost(ctx context.Context, t *trial) error {
	if t.evidence.FirstWriteNS == 0 || t.clock.Since(t.evidence.FaultNS) > t.cell.load.Hold {
		return nil
	}
	return recordLostBefore(ctx, t, t.evidence.FirstWriteNS)
}

// recordLostNow is like recordLost, but also checks the locks granted since the servers began to accept writes again.
func recordLostNow(ctx context.Context, t *trial) error {
	return recordLostBefore(ctx, t, t.clock.Now())
}

func recordLostBefore(ctx context.Context, t *trial, ns int64) error {
	held := t.traffic.Held(ns)
	locks, err := t.topology.Locks(ctx)
	if err != nil {
		return err
	}
	stillHeld := t.traffic.Held(ns) // a lock that was released meanwhile is not lost
	if t.evidence.Lost == nil {
		t.evidence.Lost = map[int64]int64{}
	}
	for _, order := range locks.Missing(held) {
		if slices.Contains(stillHeld, order) {
			t.evidence.Lost[order] = ns
		}
	}
	return nil
}

// awaitSecondRequests waits until every order that was locked at the fault has been
// requested again.
func awaitSecondRequests(ctx context.Context, t *trial) error {
	return poll.Sleep(ctx, max(t.cell.load.Hold-t.clock.Since(t.evidence.FaultNS), 300*time.Millisecond))
}

// awaitReleases waits until every lock that is held now has been released.
func awaitReleases(ctx context.Context, t *trial) error {
	return poll.Sleep(ctx, t.cell.load.Hold+200*time.Millisecond)
}

// awaitGrant lets the load run until a lock is granted again, so that the length of the outage is known. If
// none is granted in time, the step still succeeds, and the result marks the outage as not having ended.
func awaitGrant(ctx context.Context, t *trial) error {
	_ = poll.Until(ctx, topology.SettleTimeout, func() error {
		return experiment.ErrorIf(!t.traffic.GrantedSince(t.evidence.FirstWriteNS), "no grant")
	})
	return nil
}

// awaitHealthy waits until all servers are up and agree on the leader. If that takes too long, it adds a note
// to the result, but the trial still counts.
func awaitHealthy(ctx context.Context, t *trial) error {
	if err := t.topology.AwaitHealthy(ctx, topology.RecoveryTimeout); err != nil {
		t.evidence.Notef("not healthy afterwards: %v", err)
	}
	return nil
}
