package failover

import (
	"context"
	"errors"
	"time"

	"lockcost/bench/safety/internal/topology"
	"lockcost/env"
	"lockcost/env/poll"
)

// maxFailover is how much longer than down-after a failover may take. That is
// enough to repeat a failed vote, except in scenarios with proxies, whose
// failover-timeout is longer.
const maxFailover = 2*failoverTimeout + 5*time.Second

// replicated returns the trial's topology as a replicated Redis. It panics if the path uses another lock service.
func replicated(t *trial) *topology.Replicated { return t.topology.(*topology.Replicated) }

// awaitFailover waits until a replica is promoted and clients know it, and notes
// which locks it lacks.
var awaitFailover = sequence(awaitWrite(replicas), recordLost, awaitAnnouncement, awaitSecondRequests)

// outlastPartition waits until a replica is promoted, and every lock that the isolated primary has
// granted so far has been requested on the other side.
var outlastPartition = sequence(
	awaitWrite(replicas), recordLost, awaitAnnouncement, awaitIsolatedClient, recordLateGrants, awaitReleases,
)

// recordLateGrants records as lost the locks that the old primary has granted since the promotion. Otherwise a
// path would look safe by accident if its first client grants locks late and its second client does not reach
// the new primary in time.
func recordLateGrants(ctx context.Context, t *trial) error {
	if t.evidence.Lost == nil {
		return nil // recordLost ran too late; leave Lost nil, so that the trial is reported as inconclusive
	}
	return recordLostNow(ctx, t)
}

// awaitWrite waits until one of the nodes accepts a write, and records the time. If none does, the step still
// succeeds, and leaves it to awaitAnnouncement to report the failure.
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
	timeout := max(t.cell.downAfter+maxFailover-t.clock.Since(t.evidence.FaultNS), topology.SettleTimeout)
	if err := replicated(t).AwaitSwitch(ctx, timeout); err != nil {
		return inconclusive("no replica was promoted %v", err)
	}
	return nil
}

// awaitAgreement waits until the Sentinels, or the nodes of a cluster, agree on the primary. It replaces
// awaitHealthy in scenarios that leave a server down.
func awaitAgreement(ctx context.Context, t *trial) error {
	if err := replicated(t).AwaitAgreement(ctx); err != nil {
		t.evidence.Notef("not healthy afterwards: %v", err)
	}
	return nil
}

// requireUndetected checks that the primary was back before a failover began.
func requireUndetected(ctx context.Context, t *trial) error {
	n, err := t.topology.Failovers(ctx)
	if err == nil && n > 0 {
		return inconclusive("the primary was down for so long that its failure was detected")
	}
	return err
}

// requireOneSwitch makes the trial inconclusive if the primary changed more than once, which no scenario
// causes. The locks that a second failover loses must not be blamed on the injected fault.
func requireOneSwitch(_ context.Context, t *trial) error {
	if r, ok := t.topology.(*topology.Replicated); ok && len(r.Promoted()) > 1 {
		return inconclusive(falseFailover)
	}
	return nil
}

// awaitDemotion waits until the old primary is a replica, which takes Sentinel some
// 10 s.
func awaitDemotion(ctx context.Context, t *trial) error {
	err := poll.Until(ctx, topology.RecoveryTimeout, func() error {
		info, err := env.ReadInfo(ctx, t.servers.Redis(t.servers.Primary()), "replication")
		if err != nil || info["role"] != "master" {
			return err // retry after an error, since a demotion closes the server's connections
		}
		return errors.New("it is still a primary")
	})
	if err != nil {
		t.evidence.Notef("the old primary was not demoted %v", err)
		return nil
	}
	return poll.Sleep(ctx, 300*time.Millisecond)
}

// awaitStragglers prolongs a planned failover if clients still lock on the old primary. Some libraries
// keep doing so until it is demoted, and only then lose their locks.
func awaitStragglers(ctx context.Context, t *trial) error {
	lost := len(t.evidence.Lost)
	if err := recordLostNow(ctx, t); err != nil || len(t.evidence.Lost) == lost {
		return err
	}
	return sequence(awaitDemotion, recordLostNow, awaitReleases)(ctx, t)
}
