package cost

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"lockcost/bench/cost/internal/awake"
	"lockcost/bench/internal/experiment"
	"lockcost/bench/load"
	"lockcost/env"
	"lockcost/env/placement"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/results/store"
)

// Run measures the plan's paths and the control on each network, or at each rate of a sweep, and saves the record in
// dir after every schedule.
//
// If previous is not nil, Run resumes that unfinished record. When ctx ends, Run saves
// what it has measured and marks the record as interrupted. With an error it also returns
// the partial record, if any.
func Run(
	ctx context.Context, plan Plan, stack *env.Stack,
	dir *store.Dir[latency.Record], previous *latency.Record, watch func(experiment.Progress),
) (record *latency.Record, err error) {
	if previous != nil {
		plan.Seed = previous.Plan.Seed
	}
	if plan.sweeps() {
		plan.Paths = plan.withOwnPools()
	}
	if plan.needsAllCPUs(stack) {
		placement.Unpin()
	}
	t, err := NewTestbed(ctx, plan, stack, func(step string) { watch(experiment.Progress{Step: step}) })
	if err != nil {
		return previous, err
	}
	defer func() {
		plan.Share.stop(cmp.Or(ctx.Err(), err))
		err = errors.Join(err, t.Close(ctx))
		if t.Report(&record.Anomalies, &record.Environment) && record.Count() > 0 {
			err = errors.Join(err, dir.Save(record))
		}
	}()

	record = previous
	if record == nil {
		record = &latency.Record{
			Schema: latency.Schema, StartedAt: time.Now().UTC(), Interrupted: true, // until Run has ended
			Environment: t.Environment, Driver: t.Driver, Plan: t.Plan(), SkippedJobs: t.skippedJobs,
		}
	} else if changed := resumeConflict(previous.Plan, t.Plan(), previous.Environment, t.Environment); changed != "" {
		return previous, fmt.Errorf("cannot resume %s: %s", dir.Name(), changed)
	} else if !plan.sweeps() && !latency.SkipSamePaths(previous.SkippedJobs, t.skippedJobs) {
		return previous, fmt.Errorf("cannot resume %s: the ledger now has connections for other paths", dir.Name())
	}
	t.Driver = record.Driver // a resumed record keeps its choice between spinning and sleeping
	if t.keepsCPUAwake() {
		if loop, err := awake.Keep(ctx, stack.Pinned[0]); err == nil { // without it, the latencies only vary more
			defer loop.Close()
			record.Environment.Placement.KeptAwake = true
		}
	}

	save := func() error {
		record.EndedAt = time.Now().UTC()
		t.Report(&record.Anomalies, &record.Environment)
		if err := dir.Save(record); err != nil {
			return fmt.Errorf("saving the results: %w", err)
		}
		return nil
	}
	err = (&runner{testbed: t, record: record, logDir: dir.Name(), save: save, watch: watch}).measure(ctx)
	if len(record.Entries) == 0 { // the solo rounds did not end, so there is nothing to resume
		return record, cmp.Or(err, ctx.Err())
	}
	record.Interrupted = err != nil || ctx.Err() != nil
	if err = errors.Join(err, analysis.SummarizeRecord(record)); !record.Interrupted && !plan.sweeps() {
		record.SLOChecks = analysis.CheckSLOs(record, plan.SLOs)
	}
	return record, errors.Join(err, save())
}

// needsAllCPUs reports whether the driver should give up its pinning. That keeps it apart from servers on this machine,
// and lets it spin at low rates. Several drivers on one machine would all choose the same CPUs.
func (p Plan) needsAllCPUs(stack *env.Stack) bool {
	p.Rate = max(p.Rate, p.maxRate(stack))
	schedule := p.load(Schedule{Conditions: p.Conditions(results.Network{})})
	return p.Share.Count > 0 || !stack.Owned && !stack.SharesDriverCPUs() && !load.Spins(schedule)
}

// keepsCPUAwake reports whether the servers share one CPU that is not to halt. That takes as much CPU time as the
// driver's polling, and so has the same conditions. On a larger machine it would slow down SMT siblings. It also lowers
// the CPU time that the servers are charged, from which a sweep says what to provision.
func (t *Testbed) keepsCPUAwake() bool {
	notChild := func(n env.Node) bool { return n.PID == 0 }
	return t.stack.Owned && len(t.stack.Pinned) == 1 && !slices.ContainsFunc(t.stack.Nodes, notChild) &&
		t.Driver.Spins && load.Spins(load.Plan{}) && !t.plan.sweeps()
}

// resumeConflict describes the change of plan or environment that prevents resuming a
// record, or returns "".
func resumeConflict(oldPlan, newPlan latency.Plan, oldEnv, newEnv results.Environment) string {
	was, now := oldPlan.Settings(), newPlan.Settings()
	for _, key := range slices.Sorted(maps.Keys(was)) {
		if was[key] != now[key] {
			return fmt.Sprintf("%s was %s, now %s", key, was[key], now[key])
		}
	}
	switch {
	case oldEnv.CPU != newEnv.CPU || oldEnv.CPUs != newEnv.CPUs:
		return fmt.Sprintf("the machine was %d × %s", oldEnv.CPUs, oldEnv.CPU)
	case oldEnv.Topology != newEnv.Topology:
		return fmt.Sprintf("the servers were %s, now %s", oldEnv.Topology, newEnv.Topology)
	}
	return ""
}
