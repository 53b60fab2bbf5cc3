package main

import (
	"context"
	"fmt"

	"al.essio.dev/pkg/shellescape"

	"lockcost/bench/cost/sweep"
	"lockcost/bench/internal/experiment"
	"lockcost/env"
	"lockcost/results/latency"
	"lockcost/results/latency/runstore"
	"lockcost/results/store"
)

// A latencyPlan is that of a run or of a sweep.
type latencyPlan interface {
	Check() error
	Spec() env.Spec
	Run(context.Context, *env.Stack, *store.Dir[latency.Record], *latency.Record, func(experiment.Progress),
	) (*latency.Record, error)
}

// experiment returns the plan that the flags describe. A sweep takes the settings that it shares from that of a run.
func (f *runFlags) experiment() latencyPlan {
	if !f.sweep {
		return f.plan
	}
	plan := sweep.NewPlan(f.plan.Plan, f.plan.SLOs, f.rates)
	plan.MaxRate = f.maxRate
	return plan
}

// checkResume returns an error if --out holds an unfinished record of the other of run and sweep.
func (f *runFlags) checkResume() error {
	if f.out == "" {
		return nil
	}
	switch previous, _ := runstore.Runs.Load(f.out); { // begin reports a record that cannot be read
	case previous == nil || !previous.Interrupted || f.sweep == (previous.Plan.Sweep != nil):
		return nil
	case f.sweep:
		return fmt.Errorf("%s holds an unfinished run: resume it with: lockcost run --out %s",
			f.out, shellescape.Quote(f.out))
	}
	return fmt.Errorf("%s holds an unfinished sweep: resume it with: lockcost sweep --out %s",
		f.out, shellescape.Quote(f.out))
}
