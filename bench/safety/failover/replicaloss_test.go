package failover

import (
	"testing"
	"time"

	"lockcost/bench/safety/history"
	"lockcost/env/envtest"
	"lockcost/results"
)

// While the replica restarts, unacknowledged locks are counted as unreplicated and rolled
// back.
func TestReplicaLoss_LocksUndone(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	common := newShared(t)
	for _, path := range []string{"setnx-wait", "setnx-wait:round-trips=2", "combined"} {
		t.Run(path, func(t *testing.T) {
			t.Parallel() // trials wait most of the time
			c := trialSpec{steadyName, path}.cell(t)
			c.scenario.Fault = []step{kill(firstReplica)}
			c.scenario.After = []step{wait(replicationLag), rejoin(restart(firstReplica)), wait(c.load.Hold)}
			o, err := runCell(t, c, common)
			if err != nil {
				t.Fatal(err)
			}
			o.expect(t, events{
				results.OrphanedLock: none, results.DoubleGrant: none, results.RecordedTwice: none, results.LostCharge: none,
			})
			if o.trial.Unreplicated == 0 || len(o.trial.Errors) > 0 || o.trial.FalseFailovers > 0 {
				t.Errorf("got %d unreplicated, errors %v, %d failovers; want some, none, 0",
					o.trial.Unreplicated, o.trial.Errors, o.trial.FalseFailovers)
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
	c := trialSpec{"partition:min-replicas", "setnx"}.cell(t)
	c.plan.Replicas = 2 // or the new primary would grant nothing
	o, err := runCell(t, c, newShared(t))
	if err != nil {
		t.Fatal(err)
	}
	o.expect(t, events{results.DoubleGrant: some})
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
