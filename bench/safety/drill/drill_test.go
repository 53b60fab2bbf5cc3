package drill

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"lockcost/bench/internal/experiment"
	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/env/programs"
	"lockcost/env/reexec"
	"lockcost/results/safety"
	"lockcost/workloads"
	"lockcost/workloads/provider"
)

func TestMain(m *testing.M) {
	reexec.Main(provider.Worker())
	m.Run()
}

// The command's tests cover the outcomes of a drill. This one runs the load, the observer and the
// trigger together in a package that the race detector checks.
func TestRun_PlannedFailover(t *testing.T) {
	envtest.Long(t)
	stack := processtest.Start(t, env.Spec{Replicas: 1, Sentinels: 1, Ledger: true, Durability: env.Relaxed})
	plan := DefaultPlan()
	for _, name := range []string{"setnx", "idempotent"} {
		path, err := workloads.Find(name)
		if err != nil {
			t.Fatal(err)
		}
		plan.Paths = append(plan.Paths, path)
	}
	plan.Ledger, plan.Rate, plan.OpTimeout = true, 25, 5*time.Second
	plan.Hold, plan.Baseline, plan.Settle, plan.Timeout = time.Second, 2*time.Second, time.Second, time.Minute
	plan.Trigger = fmt.Sprintf("'%s' -u redis://%s sentinel failover %s", processtest.Program(t, programs.RedisCLI),
		stack.Redis.Sentinels[0], stack.Redis.MasterName)
	if err := plan.Validate(); err != nil {
		t.Fatal(err)
	}
	dir, err := safety.Drills.Create(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer dir.Close()

	record, err := Run(t.Context(), plan, stack, dir, Output{Progress: func(experiment.Progress) {}})
	if err != nil {
		t.Fatal(err)
	}
	if !record.FailedOver() || len(record.Paths) != 2 {
		t.Fatalf("got changes %+v and %d paths (inconclusive: %q), want a failover and 2",
			record.Changes, len(record.Paths), record.Inconclusive)
	}
	for _, p := range record.Paths {
		if p.Granted == 0 || p.Path == "idempotent" && p.Events[safety.RecordedTwice] > 0 {
			t.Errorf("%s: got %d grants and the events %v; want grants, and with a guard no order recorded twice",
				p.Path, p.Granted, p.Events)
		}
	}
}

func TestRun_SaysWhatItIsWaitingFor(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	plan := DefaultPlan()
	path, err := workloads.Find("setnx")
	if err != nil {
		t.Fatal(err)
	}
	plan.Paths, plan.Trigger, plan.Rate, plan.OpTimeout = []workloads.Path{path}, "true", 25, 5*time.Second
	plan.Hold, plan.Baseline, plan.Settle, plan.Timeout = time.Second, 2*time.Second, time.Second, time.Minute
	dir, err := safety.Drills.Create(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer dir.Close()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	record, err := Run(ctx, plan, processtest.Start(t, env.Spec{}), dir, Output{Progress: func(p experiment.Progress) {
		if strings.Contains(p.Warning, "Redis has not failed over") {
			cancel()
		}
	}})
	if err != nil || !record.Interrupted {
		t.Errorf("got %v, want a warning before the timeout", err)
	}
}
