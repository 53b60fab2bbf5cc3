package analysis

import (
	"slices"
	"testing"

	"lockcost/results"
)

// With min-replicas-to-write every path needs a replica. That must not be mixed
// up with a path that always does.
func TestBlockages_SeparatesCoreScenarios(t *testing.T) {
	blocked := func(path string, core bool, orders int64) results.Scenario {
		liveness := &results.Liveness{Unpaid: map[results.Blocker]int64{results.BlockedByNoReplica: orders}}
		return results.Scenario{Path: path, Core: core, Runs: []results.Trial{{Liveness: liveness}}}
	}
	got := Blockages(&results.Failover{Scenarios: []results.Scenario{
		blocked("setnx", true, 0), blocked("setnx", false, 9),
		blocked("setnx-wait", false, 9), blocked("setnx-wait", true, 5),
	}})
	if len(got) != 2 {
		t.Fatalf("got %+v, want two entries", got)
	}
	if b := got[0]; !b.Core || !slices.Equal(b.Paths, []string{"setnx-wait"}) || b.Worst.Unpaid != 5 {
		t.Errorf("got %+v, want 5 orders of setnx-wait in a core scenario", b)
	}
	if b := got[1]; b.Core || !slices.Equal(b.Paths, []string{"setnx"}) {
		t.Errorf("got %+v, want setnx outside the core scenarios", b)
	}
}
