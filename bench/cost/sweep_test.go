package cost_test

import (
	"runtime"
	"testing"
	"time"

	"lockcost/bench/cost"
	"lockcost/bench/cost/sweep"
	"lockcost/bench/internal/experiment"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/results"
	"lockcost/results/store"
	"lockcost/workloads"
)

// This test is not in package sweep, because it must not run beside other tests.
func TestSweep_RepeatsDisturbedRuns(t *testing.T) {
	envtest.Long(t)
	envtest.Idle(t)
	t.Setenv(cost.RepeatEnv, "")
	setnx, err := workloads.Find("setnx")
	if err != nil {
		t.Fatal(err)
	}
	plan := sweep.DefaultPlan()
	plan.Paths, plan.Ledger, plan.Warmup = []workloads.Path{setnx}, false, 0
	plan.SLOs = []results.SLO{{Span: results.SpanAcquire, Percentile: results.P50, LimitNS: 500e6}}
	plan.MaxRate, plan.ConfirmDuration, plan.ConfirmRounds = plan.StartRate, 500*time.Millisecond, results.MinRounds
	stack := processtest.Start(t, plan.Spec())
	dir, err := store.Sweeps.Create(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer dir.Close()
	envtest.Disturb(t, runtime.NumCPU())
	record, err := sweep.Sweep(t.Context(), plan, stack, dir, nil, func(experiment.Progress) {})
	if err != nil {
		t.Fatal(err)
	}
	if p := record.Points[0]; len(p.Probes) == 0 || len(p.Discarded) != len(p.Probes)+len(p.Runs) {
		t.Errorf("got %d probes, %d long runs and %d discarded runs; want each measured twice",
			len(p.Probes), len(p.Runs), len(p.Discarded))
	}
}
