package sweep

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"lockcost/bench/cost"
	"lockcost/bench/internal/experiment"
	"lockcost/env"
	"lockcost/results"
	"lockcost/results/analysis"
	"lockcost/results/store"
	"lockcost/results/units"
	"lockcost/workloads"
)

// Sweep executes the plan and saves the record in dir after every run.
//
// If previous is not nil, Sweep resumes that unfinished record. When ctx ends, Sweep saves
// its results and marks the record as interrupted. With an error it also returns the
// partial record, if any.
func Sweep(
	ctx context.Context, plan Plan, stack *env.Stack,
	dir *store.Dir[results.Capacity], previous *results.Capacity, watch func(experiment.Progress),
) (record *results.Capacity, err error) {
	if previous != nil {
		plan.Seed = previous.Plan.Seed
	}
	t, err := cost.NewTestbed(ctx, plan.Plan, stack, func(step string) { watch(experiment.Progress{Step: step}) })
	if err != nil {
		return previous, err
	}
	defer func() {
		err = errors.Join(err, t.Close(ctx))
		if t.Report(&record.Anomalies, &record.Environment) {
			err = errors.Join(err, dir.Save(record))
		}
	}()

	record = &results.Capacity{
		Schema: results.CapacitySchema, StartedAt: time.Now().UTC(), Interrupted: true,
		Environment: t.Environment, Driver: t.Driver, Plan: t.Plan(), Search: plan.search(),
		Points: []results.Point{},
	}

	if previous != nil {
		if changed := resumeConflict(previous, record); changed != "" {
			return previous, fmt.Errorf("cannot resume %s: %s", dir.Name(), changed)
		}
		record = previous
		t.Driver = previous.Driver
	}
	s := &sweep{plan: plan, testbed: t, dir: dir, watch: watch, record: record}
	if err = s.save(); err == nil {
		err = s.search(ctx)
	}
	record.Interrupted = err != nil || ctx.Err() != nil
	return record, errors.Join(err, s.save())
}

// resumeConflict describes the change that prevents resuming, or returns "".
func resumeConflict(previous, current *results.Capacity) string {
	if !reflect.DeepEqual(previous.Search, current.Search) {
		return "--slo or the rates to try have changed"
	}
	return cost.ResumeConflict(previous.Plan, current.Plan, previous.Environment, current.Environment)
}

// sweep holds the state of one call of Sweep.
type sweep struct {
	plan    Plan
	testbed *cost.Testbed
	dir     *store.Dir[results.Capacity]
	watch   func(experiment.Progress)
	record  *results.Capacity
}

func (s *sweep) save() error {
	s.record.EndedAt = time.Now().UTC()
	s.testbed.Report(&s.record.Anomalies, &s.record.Environment)
	analysis.SummarizeSweep(s.record)
	if err := s.dir.Save(s.record); err != nil {
		return fmt.Errorf("saving the results: %w", err)
	}
	return nil
}

// target is a path and an SLO, for which the sweep finds the highest rate that meets the SLO.
type target struct {
	entry results.Path // the path and its conditions; the rate is not set
	slo   results.SLO
}

func (s *sweep) targets() (all []target) {
	effects := []results.Effect{results.EffectNone}
	if s.plan.Ledger {
		effects = append(effects, results.EffectCharge)
	}
	for _, network := range s.plan.Networks() {
		for _, effect := range effects {
			for _, entry := range s.testbed.Entries(results.Conditions{Effect: effect, Network: network}) {
				for _, slo := range s.plan.SLOs {
					if !entry.Control && analysis.Applies(slo, entry) {
						all = append(all, target{entry, slo})
					}
				}
			}
		}
	}
	return all
}

// search measures one run for each target in turn, until all are finished. A period in which the machine is
// slow thus affects all targets alike, and the runs at one rate are spread over time.
func (s *sweep) search(ctx context.Context) error {
	targets := s.targets()
	for more := true; more; {
		more = false
		for _, t := range targets {
			rate, long, ok := next(analysis.Steps(s.record, t.entry, t.slo), s.record.Search)
			if !ok {
				continue
			}
			more = true
			t.entry.RatePerS = rate
			err := s.measure(ctx, t.entry, long, s.progress(targets))
			if ctx.Err() != nil {
				return nil
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// maxAttempts is how many times a run is measured if the machine is disturbed each time.
const maxAttempts = 2

// measure makes one run and saves it, unless it is interrupted. Each attempt is a round of its own, of which
// analysis.SelectRounds keeps one.
func (s *sweep) measure(ctx context.Context, entry results.Path, long bool, progress experiment.Progress) error {
	progress.Step = fmt.Sprintf("%s, %s, %s/s", entry.Label(), entry.Effect.Title(), units.Rate(entry.RatePerS))
	s.watch(progress)
	attempts := entry
	var err error
	for i := 0; i < maxAttempts && err == nil; i++ {
		var runs []results.Run
		runs, err = s.testbed.Measure(ctx, cost.Schedule{
			Paths: []workloads.Path{s.testbed.Path(entry)}, Conditions: entry.Conditions,
			Duration: s.plan.runDuration(entry.RatePerS, long), Round: s.record.Count() + i,
		}, func(in experiment.Interval) { s.watch(progress.WithInterval(in)) })
		if len(runs) == 0 || runs[0].Interrupted {
			break
		}
		attempts.Runs = append(attempts.Runs, runs[0])
		if analysis.SelectRounds(results.Comparison{Paths: []*results.Path{&attempts}}, 1) == 0 {
			break
		}
	}
	if len(attempts.Runs) == 0 {
		return err
	}
	// The first attempt is repeated only if it may be discarded, so exactly one remains.
	addRun(s.record, entry, attempts.Runs[0], long, attempts.Discarded...)
	return errors.Join(err, s.save())
}

func addRun(c *results.Capacity, entry results.Path, run results.Run, long bool, discarded ...results.Run) {
	i := slices.IndexFunc(c.Points, func(p results.Point) bool {
		return p.Conditions == entry.Conditions && p.Name() == entry.Name()
	})
	if i < 0 {
		i = len(c.Points)
		c.Points = append(c.Points, results.Point{Path: entry})
	}
	point := &c.Points[i]
	if long {
		point.Runs = append(point.Runs, run)
	} else {
		point.Probes = append(point.Probes, run)
	}
	point.Discarded = append(point.Discarded, discarded...)
}

// progress estimates how far the sweep has come. It counts only the long runs, which take most of the time.
func (s *sweep) progress(targets []target) experiment.Progress {
	p := experiment.Progress{Unit: "long runs"}
	for _, point := range s.record.Points {
		p.Done += len(point.Runs)
	}
	remaining := 0
	for _, t := range targets {
		remaining += remainingRuns(analysis.Steps(s.record, t.entry, t.slo), s.record.Search)
	}
	p.Total = p.Done + remaining
	// Probes, and long runs that overrule a probe, add about half to the time of the expected long runs.
	p.Remaining = time.Duration(remaining) * (s.plan.Warmup + s.plan.ConfirmDuration) * 3 / 2
	return p
}
