package testbed

import (
	"context"
	"encoding/json"
	"errors"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"lockcost/bench/internal/experiment"
	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/placement"
	"lockcost/env/process/processtest"
	"lockcost/env/reexec"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/workloads"
)

// starvedWorker is a driver that gets a tenth of a CPU and needs more: it runs
// at a lower priority than a loop on the same CPU.
func starvedWorker() reexec.Worker {
	return reexec.NewWorker("starved driver", func(ctx context.Context, redis env.Redis, c *reexec.Child) error {
		loop := exec.Command("sh", "-c", "while :; do :; done")
		loop.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
		if err := loop.Start(); err != nil {
			return err
		}
		defer func() { _ = loop.Process.Kill(); _ = loop.Wait() }()
		// This process has its own group, so PRIO_PGRP covers exactly its threads.
		if err := syscall.Setpriority(syscall.PRIO_PGRP, 0, 10); err != nil {
			return err
		}
		round, err := measureStarved(ctx, &env.Stack{Backend: "external", Redis: redis})
		if err != nil {
			return err
		}
		return reexec.Serve(c, round, func(any) (any, error) { return nil, nil })
	})
}

func measureStarved(ctx context.Context, stack *env.Stack) (latency.Round, error) {
	path, err := workloads.Find("setnx")
	if err != nil {
		return latency.Round{}, err
	}
	plan := DefaultPlan()
	plan.Ledger = false
	plan.Paths = []workloads.Path{path}
	plan.Warmup, plan.Duration = 200*time.Millisecond, 3*time.Second
	testbed, err := openTestbed(ctx, plan, stack)
	if err != nil {
		return latency.Round{}, err
	}
	rounds, err := testbed.Measure(ctx, schedule(plan, results.Network{}), func(experiment.Interval) {})
	if err = errors.Join(err, testbed.Close(ctx)); err != nil {
		return latency.Round{}, err
	}
	return rounds[0], nil
}

func TestMeasure_StarvedDriver(t *testing.T) {
	envtest.Long(t)
	envtest.Idle(t)
	cpus, _ := placement.Allowed()
	if len(cpus) < 2 {
		envtest.Missing(t, "this test needs two CPUs and CPU affinity")
	}
	stack := processtest.Start(t, env.Spec{Pin: cpus[1:]})
	var round latency.Round
	p, err := reexec.Start(t.Context(), reexec.Options{Worker: "starved driver", Config: stack.Redis, CPUs: cpus[:1]},
		&round)
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	if round.Verdict != latency.Invalid {
		text, _ := json.Marshal(round)
		t.Errorf("verdict = %s, want invalid: %v\n%s", round.Verdict, round.Reasons, text)
	}
	t.Log(round.Reasons)
}
