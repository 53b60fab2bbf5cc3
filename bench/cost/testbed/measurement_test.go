package testbed

import (
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"lockcost/bench/cost/internal/costtest"
	"lockcost/bench/internal/experiment"
	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/results"
)

// The primary is killed after one second. The run must continue on the promoted replica
// and record the failover.
func TestMeasure_SentinelFailover(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	stack := processtest.Start(t, env.Spec{Replicas: 1, Sentinels: 3, DownAfter: 500 * time.Millisecond})
	plan := faultPlan(costtest.Find(t, "setnx"))
	plan.Rate, plan.Duration = 200, 8*time.Second
	round := measureWithFault(t, stack, plan, duringRun, func() {
		if err := stack.Faults.Kill("primary"); err != nil {
			t.Error(err)
		}
	})
	if round.Interrupted || round.Offered != 1600 || len(round.Errors) == 0 {
		t.Errorf("%d of 1600 operations were offered, with the errors %v", round.Offered, round.Errors)
	}
	if round.Granted < 600 {
		t.Errorf("%d locks granted, want at least 600", round.Granted)
	}
	want := "the primary changed from " + stack.Redis.Primary + " to " + stack.Redis.Replicas[0] + " at "
	if !anyHasPrefix(round.Failovers, want) {
		t.Errorf("warnings %q, want %s…", round.Failovers, want)
	}
}

// The first stall of the driver allocates further histograms, which can spoil one attempt. A leak spoils all of them.
func TestMeasure_BoundedMemory(t *testing.T) {
	envtest.Long(t)
	envtest.Idle(t)
	envtest.Weekly(t)
	envtest.Retry(t, testBoundedMemory)
}

func testBoundedMemory(t *testing.T, times *envtest.Times) {
	stack := processtest.Start(t, env.Spec{})
	plan := faultPlan(costtest.Find(t, "setnx"))
	plan.Rate, plan.Duration = 2000, 6*time.Second
	testbed, err := openTestbed(t.Context(), plan, stack)
	if err != nil {
		t.Fatal(err)
	}
	defer testbed.Close(t.Context())
	var heap []int64
	s := schedule(plan, results.Network{})
	s.LogDir = t.TempDir()
	_, err = testbed.Measure(t.Context(), s, func(experiment.Interval) {
		runtime.GC()
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		heap = append(heap, int64(m.HeapAlloc))
	})
	if err != nil || len(heap) < 6 {
		t.Fatalf("got %d seconds and error %v, want at least 6 and no error", len(heap), err)
	}
	const operations, each = 3 * 2000, 100 // bytes: less than a sample
	if grown := min(heap[4], heap[5]) - max(heap[1], heap[2]); grown > operations*each {
		times.Errorf("the heap grew by %d bytes over %d operations: %v", grown, operations, heap)
	}
}

func anyHasPrefix(texts []string, start string) bool {
	return slices.ContainsFunc(texts, func(text string) bool { return strings.HasPrefix(text, start) })
}
