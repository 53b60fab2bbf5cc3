package failover

import (
	"context"
	"errors"
	"fmt"
	"time"

	"lockcost/bench/internal/poll"
	"lockcost/bench/internal/topology"
	"lockcost/results"
)

// maxFailover is how much longer than down-after a failover may take. That is
// enough to repeat a failed vote, except in scenarios with proxies, whose
// failover-timeout is longer.
const maxFailover = 2*failoverTimeout + 5*time.Second

// replicated returns the topology of a scenario for workloads.Redis.
func replicated(t *trial) topology.Replicated { return t.topology.(topology.Replicated) }

// sentinel returns the topology of a scenario for env.TopologySentinel.
func sentinel(t *trial) *topology.Sentinel { return t.topology.(*topology.Sentinel) }

func sentinelFailover(ctx context.Context, t *trial) error { return t.faults.SentinelFailover(ctx) }

// awaitFailover waits until a replica is promoted and clients know it, and notes
// which locks it lacks.
var awaitFailover = sequence(awaitWrite(replicas), recordLost, awaitAnnouncement, awaitSecondRequests)

// awaitWrite waits until one of the nodes accepts a write. If none does,
// awaitAnnouncement says why.
func awaitWrite(targets nodes) step {
	return func(ctx context.Context, t *trial) error {
		interval := 10 * time.Millisecond
		if t.exclusive {
			interval = 3 * time.Millisecond
		}
		for t.clock.Since(t.evidence.FaultNS) < t.cell.downAfter+maxFailover {
			if replicated(t).Probe(ctx, targets(t)) {
				return recordWritable(ctx, t)
			}
			if err := poll.Sleep(ctx, interval); err != nil {
				return err
			}
		}
		return nil
	}
}

// awaitAnnouncement waits until clients can learn of a new primary.
func awaitAnnouncement(ctx context.Context, t *trial) error {
	onset := t.evidence.OnsetNS()
	timeout := max(t.cell.downAfter+maxFailover-t.clock.Since(onset), topology.SettleTimeout)
	if err := replicated(t).AwaitSwitch(ctx, t.servers.Primary(), onset, timeout); err != nil {
		return inconclusive("no replica was promoted %v", err)
	}
	return nil
}

// awaitAgreement is awaitHealthy for scenarios that leave a server down.
func awaitAgreement(ctx context.Context, t *trial) error {
	if err := replicated(t).AwaitAgreement(ctx); err != nil {
		t.evidence.Notef("not healthy afterwards: %v", err)
	}
	return nil
}

// killPromoted kills the new primary too, and waits for the next one.
func killPromoted(ctx context.Context, t *trial) error {
	start := t.clock.Now()
	promoted := t.topology.Leader()
	if err := t.faults.Kill(promoted); err != nil {
		return err
	}
	timeout := t.cell.downAfter + 2*t.cell.scenario.Needs.FailoverTimeout + maxFailover
	if err := replicated(t).AwaitSwitch(ctx, promoted, start, timeout); err != nil {
		return inconclusive("no replica was promoted %v", err)
	}
	t.evidence.SetMetric("second_failover_ns", t.clock.Now()-start)
	return poll.Sleep(ctx, time.Second)
}

// runWithoutReplica lets the load run on a promoted node that has no replica.
func runWithoutReplica(ctx context.Context, t *trial) error {
	t.evidence.PromotedNS = t.clock.Now()
	return poll.Sleep(ctx, max(t.cell.load.Hold-t.clock.Since(t.evidence.CrashNS), time.Second))
}

// requireUndetected checks that the primary was back before it was declared down.
func requireUndetected(_ context.Context, t *trial) error {
	if _, ok := t.topology.Milestones(t.evidence.FaultNS)[results.Detected]; ok {
		return inconclusive("the primary was down for so long that its failure was detected")
	}
	return nil
}

// awaitDownAfter waits until failed servers have been detected.
func awaitDownAfter(ctx context.Context, t *trial) error {
	return poll.Sleep(ctx, t.cell.downAfter+time.Second)
}

// recordNoPromotion records why no replica was promoted.
func recordNoPromotion(ctx context.Context, t *trial) error {
	err := replicated(t).AwaitSwitch(ctx, t.servers.Primary(), t.evidence.FaultNS, t.cell.downAfter+4*time.Second)
	if err != nil {
		t.evidence.Notef("no replica was promoted %v", err)
	} else {
		t.evidence.Notef("%s was promoted, although no replica should have been", t.topology.Leader())
	}
	return nil
}

// forbidPromotion gives a replica priority 0, and waits until Sentinel knows it.
func forbidPromotion(node string) step {
	return func(ctx context.Context, t *trial) error {
		if err := t.servers.Redis(node).ConfigSet(ctx, "replica-priority", "0").Err(); err != nil {
			return fmt.Errorf("replica-priority of %s: %w", node, err)
		}
		return sentinel(t).AwaitReplicaField(ctx, node, "slave-priority", "0")
	}
}

// awaitDemotion waits until the old primary is a replica, which takes Sentinel some
// 10 s. It records for how long the old primary accepted writes.
func awaitDemotion(ctx context.Context, t *trial) error {
	start := t.clock.Now()
	var accepted int64
	var last time.Duration
	err := poll.Until(ctx, topology.RecoveryTimeout, func() error {
		info, err := t.servers.Info(ctx, t.servers.Primary(), "replication")
		if err != nil || info["role"] != "master" {
			return err // the server closes its connections when it is demoted
		}
		if t.servers.Redis(t.servers.Primary()).Set(ctx, t.prefix+"old", 1, 0).Err() == nil {
			accepted++
			last = t.clock.Since(start)
		}
		return errors.New("it is still a primary")
	})
	t.evidence.SetMetric("old_primary_writes", accepted)
	if err != nil {
		t.evidence.Notef("the old primary was not demoted %v", err)
		return nil
	}
	t.evidence.Time(results.Demoted, last)
	return poll.Sleep(ctx, 300*time.Millisecond)
}

// awaitStragglers prolongs a planned failover if clients still lock on the old
// primary. Some libraries do until it is demoted, and only then lose their locks.
func awaitStragglers(ctx context.Context, t *trial) error {
	lost := len(t.evidence.Lost)
	if err := recordLostNow(ctx, t); err != nil || len(t.evidence.Lost) == lost {
		return err
	}
	return sequence(awaitDemotion, recordLostNow, awaitReleases)(ctx, t)
}
