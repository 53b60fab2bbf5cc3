package failover

import (
	"testing"

	"lockcost/bench/internal/history"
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
			c := trialSpec{"replica-loss:killed", path}.cell(t)
			c.scenario.After = []step{wait(replicationLag), rejoinReplica(restart(firstReplica)), wait(c.load.Hold)}
			o, err := runCell(t, c, common)
			if err != nil {
				t.Fatal(err)
			}
			o.expect(t, events{
				results.OrphanedLock: none, results.DoubleGrant: none, results.DuplicateCharge: none, results.LostCharge: none,
			})
			if o.trial.Unreplicated == 0 || len(o.trial.Errors) > 0 || o.trial.FalseFailovers > 0 {
				t.Errorf("got %d unreplicated, errors %v, %d failovers; want some, none, 0",
					o.trial.Unreplicated, o.trial.Errors, o.trial.FalseFailovers)
			}
			after := 0
			for _, op := range history.WithoutRetries(o.ops.Ops) {
				if op.Acquire.InvokedNS > o.ops.RecoveryNS && op.Acquire.Result == history.Granted {
					after++
				}
			}
			if after == 0 {
				t.Error("no grant after the replica rejoined")
			}
		})
	}
}
