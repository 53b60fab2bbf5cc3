package analysis

import (
	"slices"
	"testing"

	"lockcost/results"
)

func TestBlockages_NamesEachPathOnce(t *testing.T) {
	blocked := func(path string, orders int64) results.Scenario {
		liveness := &results.Liveness{Unpaid: map[results.Blocker]int64{results.BlockedByNoReplica: orders}}
		return results.Scenario{Path: path, Runs: []results.Trial{{Liveness: liveness}}}
	}
	got := Blockages(&results.Failover{Scenarios: []results.Scenario{
		blocked("setnx", 0), blocked("setnx-wait", 9), blocked("setnx-wait", 5),
	}})
	if len(got) != 1 || got[0].Cause != results.BlockedByNoReplica || !slices.Equal(got[0].Paths, []string{"setnx-wait"}) {
		t.Errorf("got %+v, want only setnx-wait, for lack of a replica", got)
	}
}
