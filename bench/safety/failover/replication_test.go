package failover

import (
	"testing"
	"time"

	"lockcost/bench/safety/history"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/results/safety"
)

// While the replica restarts, unacknowledged locks are counted as unreplicated and rolled
// back.
func TestReplicaLoss_LocksUndone(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	common := newShared(t, "")
	for _, path := range []string{"setnx-wait", "setnx-wait:round-trips=2", "combined"} {
		t.Run(path, func(t *testing.T) {
			envtest.Weekly(t, "combined", "round-trips=2")
			t.Parallel() // trials wait most of the time
			c := newCell(t, steadyName, path)
			c.scenario.Fault = []step{kill(firstReplica)}
			c.scenario.After = []step{wait(replicationLag), rejoin(restart(firstReplica)), wait(c.load.Hold)}
			o := mustRun(t, c, common)
			o.expect(t, events{
				safety.OrphanedLock: none, safety.DoubleGrant: none, safety.RecordedTwice: none, safety.LostCharge: none,
			})
			if o.count(history.Unreplicated) == 0 || len(o.trial.Errors) > 0 {
				t.Errorf("got %d unreplicated, errors %v; want some and none",
					o.count(history.Unreplicated), o.trial.Errors)
			}
			if o.grants(o.ops.EndNS-int64(time.Second), o.ops.EndNS) == 0 {
				t.Error("no grant after the replica rejoined")
			}
		})
	}
}

// With min-replicas-to-write, an isolated primary rejects writes only after a delay, and
// the locks that it grants until then are lost.
func TestPartition_MinReplicas(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	c := newCell(t, "partition:min-replicas", "setnx")
	c.plan.Replicas = 2 // or the new primary would grant nothing
	o := mustRun(t, c, newShared(t, ""))
	o.expect(t, events{safety.DoubleGrant: some})
	if o.trial.Errors["redis-noreplicas"] == 0 {
		t.Errorf("errors = %v, want NOREPLICAS", o.trial.Errors)
	}
}

// grants counts the locks that were both requested and granted between two times.
func (o *outcome) grants(fromNS, toNS int64) (n int) {
	for _, op := range history.WithoutRetries(o.ops.Ops) {
		if a := op.Acquire; a.Result == history.Granted && a.InvokedNS >= fromNS && a.ReturnedNS <= toNS {
			n++
		}
	}
	return n
}

// A planned failover records the same times as a crash, and counts its lost locks.
func TestPlannedFailover_TimesAndLostGrants(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	common := newShared(t, "")
	stalled := newCell(t, "planned-failover", "setnx")
	stalled.scenario.Needs.Network, stalled.scenario.Before = true, []step{stallReplication(replicas)}
	for c, want := range map[*cell]events{
		newCell(t, "planned-failover", "setnx"): {safety.LostCharge: none},
		stalled: {
			safety.LostGrant: some, safety.DoubleGrant: some, safety.RecordedTwice: some, safety.LostCharge: none,
		},
	} {
		o := mustRun(t, c, common)
		o.expect(t, want)
		if o.trial.Times[safety.FirstWrite] <= 0 || o.trial.Times[safety.Outage] <= 0 {
			t.Errorf("times = %v, want a first write and an outage", o.trial.Times)
		}
		if _, counted := o.trial.Events[safety.LostGrant]; !counted || o.trial.HeldAtFault == 0 {
			t.Errorf("lost locks checked = %v, held = %d; want true and some", counted, o.trial.HeldAtFault)
		}
	}
}

func TestPlannedFailover_Coordinated(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	common := newShared(t, processtest.NewestValkey().Program(t))
	mustRun(t, newCell(t, "planned-failover:coordinated", "setnx"), common).expect(t, nothingLost)
}
