package sweep

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"lockcost/env/envtest"
	"lockcost/results/latency"
	"lockcost/results/resultstest"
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
func TestPlan_PaysInTheSlowState(t *testing.T) {
	envtest.Linux(t)
	plan := oneRateSweep(t, 100, time.Second, "setnx-wait")
	plan.Hold, plan.ReplicaRTTs = 40*time.Millisecond, []time.Duration{20 * time.Millisecond}
	fast := plan.Networks()[0]
	slow, _ := plan.Reconnected(fast)
	with, without := plan.hold(plan.Conditions(slow)), plan.hold(plan.Conditions(fast))
	if with != plan.Hold || without != 0 {
		t.Errorf("a job pays for %v with Nagle's algorithm and for %v without, want %v and 0", with, without, plan.Hold)
	}
}

func TestPlan_ClimbsInTheSlowerState(t *testing.T) {
	envtest.Linux(t)
	for name, c := range map[string]struct {
		nagle, oneState bool
		want            string
	}{
		"both": {want: "lock 1000 fast, nagle 1000 slow, nagle 2000 slow, lag 1000 slow"},
		"fast": {oneState: true, want: "lock 1000 fast, lock 2000 fast, lag 1000 fast"},
		"slow": {nagle: true, oneState: true, want: "lock 1000 slow, lock 2000 slow, lag 1000 slow"},
	} {
		plan := oneRateSweep(t, 1000, time.Second, "setnx-wait")
		plan.ReplicaRTTs, plan.ReplicaNagle, plan.OneState = []time.Duration{time.Millisecond}, c.nagle, c.oneState
		r := &latency.Record{Plan: plan.Stored()}
		r.Plan.Sweep = &latency.Sweep{RatesPerS: plan.Rates, MaxRatePerS: 2000, SLOs: plan.SLOs, Paths: []latency.SweptPath{
			{Name: "setnx-wait", LockOf: "setnx-wait", WaitsForReplicas: true, WaitTimeoutNS: 100e6},
		}}
		var got []string
		for last := latency.SeriesLock; last != latency.SeriesLag; {
			step := plan.nextSteps(r, func(stepID) bool { return true })[0]
			e := resultstest.Entry(step.name, slices.Repeat([]int64{2000}, 6)...)
			e.Conditions, e.Series, last = step.conditions(), step.series, step.series
			r.Entries = append(r.Entries, e)
			state := map[bool]string{false: "fast", true: "slow"}[e.ReplicaNagle]
			got = append(got, fmt.Sprint(step.series, " ", step.rate, " ", state))
		}
		if got := strings.Join(got, ", "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
