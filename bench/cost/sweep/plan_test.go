package sweep

import (
	"strings"
	"testing"
	"time"

	"lockcost/env/envtest"
	"lockcost/results/latency"
	"lockcost/workloads"
)

func TestPlan_WithOwnPools(t *testing.T) {
	for paths, want := range map[string]string{
		"setnx fencing":                     "setnx fencing",
		"setnx setnx-wait fencing":          "setnx setnx-wait setnx-wait:pool=12 fencing",
		"setnx-wait setnx-wait:pool=shared": "setnx-wait setnx-wait:pool=12 setnx-wait:pool=shared",
		"setnx-wait setnx-wait:pool=8":      "setnx-wait setnx-wait:pool=8",
	} {
		plan := oneRateSweep(t, 1000, 10*time.Millisecond, strings.Fields(paths)...)
		plan.Instances, plan.Pool = 2, workloads.SharedPool
		var labels []string
		for _, path := range plan.withOwnPools() {
			labels = append(labels, path.Label())
		}
		if got := strings.Join(labels, " "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// A sweep leaves the payment out of its steps with the lock alone, except where it decides when an ACK is sent.
func TestPlan_NagleSteps(t *testing.T) {
	envtest.Linux(t)
	plan := oneRateSweep(t, 100, time.Second, "setnx-wait")
	plan.Rates, plan.Hold = []float64{100, 300}, 40*time.Millisecond
	if steps := plan.nagleSteps(latency.SweptPath{}); steps != nil {
		t.Errorf("without a distance to the replica: got %+v, want no steps", steps)
	}
	plan.ReplicaRTTs = []time.Duration{20 * time.Millisecond}
	steps := plan.nagleSteps(latency.SweptPath{})
	if len(steps) != 2 || steps[1].rate != 300 || !steps[1].network.ReplicaNagle {
		t.Fatalf("got %+v, want a step with Nagle's algorithm for each rate", steps)
	}
	with, without := plan.hold(steps[0].conditions()), plan.hold(plan.Conditions(plan.Networks()[0]))
	if with != plan.Hold || without != 0 {
		t.Errorf("a job pays for %v with Nagle's algorithm and for %v without, want %v and 0", with, without, plan.Hold)
	}
}
