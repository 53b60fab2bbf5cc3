// Package rounds turns rounds into a record (see latency.Record). It lets the paths take turns, saves and resumes the
// record, and reports the progress. An Experiment decides what is measured, and package testbed measures it.
//
// In a round, the paths of a comparison take turns in short slices of one schedule, and each gets a latency.Round. In a
// solo round, one path runs alone, because taking turns would hide that it cannot keep up.
package rounds

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"lockcost/bench/cost/internal/drivers"
	"lockcost/bench/cost/testbed"
	"lockcost/bench/internal/experiment"
	"lockcost/env"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/results/store"
	"lockcost/workloads"
)

// An Experiment says what is measured, and for how long.
type Experiment struct {
	Plan    testbed.Plan
	Demands testbed.Demands
	SLOs    []latency.SLO // each path of a complete record is checked against these
	// SoloDuration is the measured time of a solo round, and Duration that of each path in a round of a comparison.
	SoloDuration time.Duration
	Duration     func(latency.Comparison) time.Duration
	// Announcement says what load the user's servers will get from the paths that they can run.
	Announcement func([]workloads.Path) string
	// Describe returns the plan that the record stores.
	Describe func(*testbed.Testbed) latency.Plan
	// Measure adds entries to the record and has them measured, until it is complete or ctx ends.
	Measure func(context.Context, *Runner) error
}

// A Runner measures rounds on a testbed, and adds them to a record.
type Runner struct {
	Testbed *testbed.Testbed
	Record  *latency.Record // its entries must come from Testbed.Entries
	Solos   Solos
	Watch   func(experiment.Progress)

	e        Experiment
	dir      *store.Dir[latency.Record]
	start    time.Time     // of the first round
	expected time.Duration // the sum of RoundLength over the rounds since start
}

// Run prepares a testbed, measures the experiment on it, and saves the record in dir as it goes.
//
// If previous is not nil, Run resumes that unfinished record. When ctx ends, Run saves what it has measured and marks
// the record as interrupted. With an error it also returns the partial record, if any.
func (e Experiment) Run(ctx context.Context, stack *env.Stack, dir *store.Dir[latency.Record],
	previous *latency.Record, watch func(experiment.Progress),
) (record *latency.Record, err error) {
	if previous != nil {
		e.Plan.Seed = previous.Plan.Seed
	}
	if !stack.Owned {
		e.Demands.BeforeLoad = func(paths []workloads.Path) {
			watch(experiment.Progress{Announcement: e.Announcement(paths)})
		}
	}
	t, err := testbed.New(ctx, e.Plan, e.Demands, stack, func(step string) { watch(experiment.Progress{Step: step}) })
	if err != nil {
		return previous, err
	}
	defer func() {
		e.Plan.Share.Stop(cmp.Or(ctx.Err(), err))
		err = errors.Join(err, t.Close(ctx))
		if t.Report(&record.Anomalies, &record.Environment) && record.Count() > 0 {
			err = errors.Join(err, dir.Save(record))
		}
	}()

	record = previous
	if record == nil {
		record = &latency.Record{
			Schema: latency.Schema, StartedAt: time.Now().UTC(), Interrupted: true, // until Run has ended
			Environment: t.Environment, Driver: t.Driver, Plan: e.Describe(t), SkippedJobs: t.SkippedJobs,
		}
	} else if changed := e.resumeConflict(previous, t); changed != "" {
		return previous, fmt.Errorf("cannot resume %s: %s", dir.Name(), changed)
	}
	t.Driver = record.Driver // a resumed record keeps its choice between spinning and sleeping

	r := &Runner{Testbed: t, Record: record, Watch: watch, e: e, dir: dir}
	if err = e.Measure(ctx, r); ctx.Err() != nil {
		err = nil // it is a result of the interruption
	}
	if len(record.Entries) == 0 { // the solo rounds did not end, so there is nothing to resume
		return record, cmp.Or(err, ctx.Err())
	}
	record.Interrupted = err != nil || ctx.Err() != nil
	err = errors.Join(err, collecting(func() error { return analysis.SummarizeRecord(record) }))
	if !record.Interrupted {
		record.SLOChecks = append(record.SLOChecks, analysis.CheckSLOs(record, e.SLOs)...)
	}
	return record, errors.Join(err, collecting(r.save))
}

// resumeConflict describes the change of plan or environment that prevents resuming a record, or returns "".
func (e Experiment) resumeConflict(previous *latency.Record, t *testbed.Testbed) string {
	was, now := previous.Plan.Settings(), e.Describe(t).Settings()
	for _, key := range slices.Sorted(maps.Keys(was)) {
		if was[key] != now[key] {
			return fmt.Sprintf("%s was %s, now %s", key, was[key], now[key])
		}
	}
	switch oldEnv, newEnv := previous.Environment, t.Environment; {
	case oldEnv.CPU != newEnv.CPU || oldEnv.CPUs != newEnv.CPUs:
		return fmt.Sprintf("the machine was %d × %s", oldEnv.CPUs, oldEnv.CPU)
	case oldEnv.Topology != newEnv.Topology:
		return fmt.Sprintf("the servers were %s, now %s", oldEnv.Topology, newEnv.Topology)
	case e.Demands.SkipJobs && !latency.SkipSamePaths(previous.SkippedJobs, t.SkippedJobs):
		return "the ledger now has connections for other paths"
	}
	return ""
}

func (r *Runner) save() error {
	r.Record.EndedAt = time.Now().UTC()
	r.Testbed.Report(&r.Record.Anomalies, &r.Record.Environment)
	if err := r.dir.Save(r.Record); err != nil {
		return fmt.Errorf("saving the results: %w", err)
	}
	return nil
}

// RoundLength returns for how long a round of the comparison sends load.
func (r *Runner) RoundLength(c latency.Comparison) time.Duration {
	p, paths, each := r.e.Plan, time.Duration(len(c.Entries)), r.e.Duration(c)
	if p.Share.Count > 0 { // each path has a schedule of its own
		return paths * (drivers.StartDelay + p.WarmupUnder(c.Conditions) + each)
	}
	return p.WarmupUnder(c.Conditions) + paths*each
}

// Progress estimates the rest of the work, given how many rounds each comparison has left. It gives no time before
// the first round has ended, because with distant servers, connecting and cleaning up take far longer than the load.
func (r *Runner) Progress(left []int) experiment.Progress {
	p := experiment.Progress{Step: "measuring", Unit: "rounds"}
	planned := 0
	for i, c := range latency.Comparisons(r.Record.Entries) {
		p.Done += c.Rounds()
		p.Total += c.Rounds() + left[i]
		if r.expected > 0 {
			pace := float64(time.Since(r.start)) / float64(r.expected)
			p.Remaining += time.Duration(pace * float64(left[i]) * float64(r.RoundLength(c)))
		}
		planned += r.e.Plan.Rounds
	}
	p.Added = max(0, p.Total-planned)
	return p
}
