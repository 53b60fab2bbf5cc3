package review

import (
	"context"
	"errors"
	"testing"

	"lockcost/bench/cost/testbed"
	"lockcost/bench/internal/experiment"
	"lockcost/bench/safety/failover"
	"lockcost/env/envtest"
	"lockcost/env/process"
	"lockcost/env/process/processtest"
	"lockcost/env/reexec"
	"lockcost/results/assessment"
	"lockcost/results/resultstest"
	"lockcost/results/safety"
	"lockcost/workloads"
)

func TestMain(m *testing.M) {
	reexec.Main(append(testbed.Subprocesses(), failover.Subprocesses()...)...)
	m.Run()
}

// The command's test runs a whole review, which takes minutes. This one is short enough for the race
// detector: it runs the first stage, whose trials are parallel, and is canceled during the second.
func TestRun_CanceledInSecondStage(t *testing.T) {
	envtest.Long(t)
	plan := DefaultPlan()
	plan.Sweep = resultstest.Sweep()
	for _, label := range Designs("setnx", "none", "no", plan.Application) {
		path, err := workloads.Find(label)
		if err != nil {
			t.Fatal(err)
		}
		plan.Paths = append(plan.Paths, path)
	}
	dir, err := assessment.Reviews.Create(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer dir.Close()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()

	record, err := Run(ctx, plan, process.Backend{}, dir, nil, func(experiment.Progress) {
		if safety.Failovers.ExistsIn(dir.Path(matrixDir)) {
			cancel()
		}
	})
	processtest.SkipIfMissing(t, err)
	if !errors.Is(err, context.Canceled) || record == nil || !record.Interrupted {
		t.Fatalf("got %+v and %v, want an interrupted review", record, err)
	}
	trials := 0
	for _, remedy := range record.Remedies {
		trials += remedy.Safety.Trials
	}
	if trials == 0 {
		t.Errorf("got the remedies %+v, want them with the trials of the first stage", record.Remedies)
	}
}
