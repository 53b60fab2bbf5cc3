package rounds

import (
	"testing"
	"time"

	"lockcost/bench/cost/internal/costtest"
	"lockcost/bench/cost/testbed"
	"lockcost/results"
	"lockcost/results/latency"
)

func TestPlan_Isolated(t *testing.T) {
	plan := testbed.DefaultPlan()
	entry := latency.Entry{Conditions: plan.Conditions(results.Network{ReplicaRTTNS: 1e6, LedgerRTTNS: 1e6})}
	for path, want := range map[string]bool{"fencing": false, "redlock": false, "zookeeper": true, "redisson": true,
		"waitaof": true} {
		if got := isolated(plan, costtest.Find(t, path), entry, plan.Duration); got != want {
			t.Errorf("isolated(%s) = %v, want %v", path, got, want)
		}
	}
	if plan.Hold = time.Second; !isolated(plan, costtest.Find(t, "setnx"), entry, plan.Duration) {
		t.Error("a path whose locks outlast its slice is not isolated")
	}
}
