package review

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"lockcost/bench/cost"
	"lockcost/bench/cost/sweep"
	"lockcost/bench/internal/experiment"
	"lockcost/bench/safety/failover"
	"lockcost/env"
	"lockcost/results"
	"lockcost/results/analysis"
	"lockcost/results/store"
	"lockcost/workloads"
)

// afterTrials is the number of trials of each event with the recommended path. Its safety rests
// on the scripted faults, so these only show the outage and the failed orders.
const afterTrials = 2

// review is one call of Run.
type review struct {
	plan         Plan
	servers      env.Provider
	dir          *store.Dir[analysis.Review]
	record       *analysis.Review
	watch        func(experiment.Progress)
	began        time.Time           // of the current stage
	stage, later time.Duration       // estimates for that stage, and for those after it
	scripted     []*results.Failover // the screening and the matrix
}

// stage is a part of a review, with its usual duration on two CPUs: with a built-in lock, and with
// a library.
type stage struct {
	title            string
	seconds, library int
	run              func(*review, context.Context) error
}

var stages = []stage{
	{"two faults for each candidate", 5, 20, (*review).screen},
	{"all faults, today and with the remaining candidates", 35, 150, (*review).testSafety},
	{"how much this machine sustains", 25, 35, (*review).findHeadroom},
	{"latency of each candidate", 65, 120, (*review).measureCost},
	{"your traffic through crashes and planned failovers", 115, 240, (*review).countOrders},
}

var hotKeyStage = stage{"waiting for the hot keys", 40, 60, (*review).measureHotKeys}

// Run runs a valid plan on servers that it starts. Each stage saves its measurements in a
// subdirectory of dir, from which a later call resumes. Without any, the record is nil.
func Run(
	ctx context.Context, plan Plan, servers env.Provider, dir *store.Dir[analysis.Review],
	previous *analysis.Review, watch func(experiment.Progress),
) (*analysis.Review, error) {
	if previous != nil && previous.Service.ClientConfigSHA256 != plan.ClientConfigSHA256 {
		return nil, fmt.Errorf("cannot resume %s: %s has changed", dir.Name(), plan.ClientConfig)
	}
	watch(experiment.Progress{Step: "checking the lock and its settings"})
	if err := plan.observe(ctx, servers); err != nil {
		return nil, err
	}
	r := &review{plan: plan, servers: servers, dir: dir, watch: watch, record: newRecord(plan)}
	if previous != nil {
		r.record.StartedAt = previous.StartedAt
	}
	stages := stages
	if plan.Keys > 0 {
		stages = append(slices.Clip(stages), hotKeyStage)
	}
	for i, s := range stages {
		if err := dir.Save(r.record); err != nil {
			return r.record, err
		}
		r.began, r.stage, r.later = time.Now(), r.estimate(stages[i:i+1]), r.estimate(stages[i+1:])
		left := (r.stage + r.later).Round(time.Minute / 2)
		watch(experiment.Progress{Step: fmt.Sprintf("%d/%d: %s; about %v left", i+1, len(stages), s.title, left)})
		if err := s.run(r, ctx); err != nil || ctx.Err() != nil {
			return r.record, err
		}
	}
	r.record.Interrupted, r.record.EndedAt = false, time.Now().UTC()
	return r.record, dir.Save(r.record)
}

func newRecord(plan Plan) *analysis.Review {
	r := &analysis.Review{
		Schema: analysis.ReviewSchema, StartedAt: time.Now().UTC(), Interrupted: true, Service: plan.Service,
		Drill: plan.Drill,
	}
	for _, path := range plan.Candidates {
		r.Candidates = append(r.Candidates, analysis.Candidate{
			Path: path.Label(), Guard: path.Guard().Name, ProviderKey: path.SendsProviderKey(),
			Waits: path.Replicated(), Renews: path.Renews(),
		})
	}
	return r
}

// observe finds out what today's lock client does, so that a missing library, a mistake in its
// file or a short lease shows before anything is measured.
func (p *Plan) observe(ctx context.Context, servers env.Provider) (err error) {
	if !p.library() {
		return nil
	}
	stack, err := servers.Start(ctx, env.Spec{Replicas: 1, Sentinels: p.sentinels()})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, stack.Close()) }()
	settings := workloads.Settings{LockSettings: p.lockSettings(), Prefix: "lockcost:check:", WatchLease: true}
	if p.Candidates, err = workloads.Observe(ctx, stack, settings, p.Candidates); err != nil {
		return err
	}
	return p.checkTTL()
}

func (r *review) estimate(stages []stage) (d time.Duration) {
	for _, s := range stages {
		if r.plan.library() {
			s.seconds = s.library
		}
		d += time.Duration(s.seconds) * time.Second
	}
	return d
}

// progress reports the progress of a stage, with the time left for the whole review. The pace so
// far says little, since trials end in waves.
func (r *review) progress(p experiment.Progress) {
	p.Last = "" // the label of a path means nothing to this user
	p.Remaining = r.later + max(r.stage-time.Since(r.began), 0)
	if p.Warning != "" || p.Unit != "" {
		r.watch(p)
	}
}

// measure returns the record in a subdirectory, after running or resuming it if necessary. It
// fails if ctx ends first.
func measure[R any](
	ctx context.Context, kind store.Kind[R], name string, run func(*store.Dir[R], *R) (*R, error),
) (record *R, err error) {
	var dir *store.Dir[R]
	if kind.ExistsIn(name) {
		dir, record, err = kind.Resume(name, true)
	} else {
		dir, err = kind.Create(name)
	}
	if err != nil {
		return nil, err
	}
	if record == nil || kind.Interrupted(record) {
		record, err = run(dir, record)
	}
	return record, errors.Join(err, context.Cause(ctx), dir.Close())
}

func (r *review) trials(ctx context.Context, name string, plan failover.Plan) (*results.Failover, error) {
	return measure(ctx, store.Failovers, r.dir.Path(name),
		func(dir *store.Dir[results.Failover], previous *results.Failover) (*results.Failover, error) {
			return failover.Run(ctx, plan, r.servers, dir, previous, r.progress)
		})
}

func (r *review) run(ctx context.Context, name string, plan cost.Plan) (*results.Record, error) {
	return measure(ctx, store.Runs, r.dir.Path(name),
		func(dir *store.Dir[results.Record], previous *results.Record) (*results.Record, error) {
			stack, err := r.servers.Start(ctx, r.plan.spec(plan))
			if err != nil {
				return nil, err
			}
			run, err := cost.Run(ctx, plan, stack, dir, previous, r.progress)
			return run, errors.Join(err, stack.Close())
		})
}

func (r *review) measureHotKeys(ctx context.Context) error {
	run, err := r.run(ctx, "hot-keys", r.plan.hotKeys())
	if err != nil {
		return err
	}
	r.record.HotKey = run.Paths[0].HotKey
	r.record.Anomalies = append(r.record.Anomalies, run.Anomalies...)
	return nil
}

func (r *review) measureCost(ctx context.Context) error {
	run, err := r.run(ctx, "cost", r.plan.cost(r.plan.costRate()))
	if err != nil {
		return err
	}
	comparison := results.Comparisons(run.Paths)[0]
	for i, path := range comparison.Subjects() {
		r.record.Candidates[i].SetCost(*path)
	}
	r.record.Environment, r.record.CostRatePerS = run.Environment, comparison.RatePerS
	r.record.Anomalies = append(r.record.Anomalies, run.Anomalies...)
	r.record.Recommended = analysis.Recommend(r.record.Candidates, r.plan.Harms()...)
	return nil
}

func (r *review) screen(ctx context.Context) error {
	return r.runScripted(ctx, "screening", r.plan.screening())
}

// testSafety runs all faults for today's path and for the candidates that the screening left.
func (r *review) testSafety(ctx context.Context) error {
	paths := slices.Clone(r.plan.Candidates[:1])
	for i, c := range r.record.Candidates {
		harmed := func(harm results.Event) bool { return c.Safety.With(harm) != nil }
		if i > 0 && !slices.ContainsFunc(r.plan.Harms(), harmed) {
			paths = append(paths, r.plan.Candidates[i])
		}
	}
	return r.runScripted(ctx, "matrix", r.plan.matrix(paths))
}

func (r *review) runScripted(ctx context.Context, name string, plan failover.Plan) error {
	f, err := r.trials(ctx, name, plan)
	if err != nil {
		return err
	}
	r.scripted = append(r.scripted, f)
	for i, c := range r.record.Candidates {
		r.record.Candidates[i].Safety = analysis.SafetyOf(c.Path, r.scripted...)
	}
	return nil
}

// countOrders runs the service's traffic, as it is today and after the change.
func (r *review) countOrders(ctx context.Context) error {
	sources := []source{{"matrix", r.scripted[1]}}
	for i, c := range r.record.Compared() {
		name, trials := "today", r.plan.Trials
		if i > 0 {
			name, trials = "after", min(trials, afterTrials)
		}
		f, err := r.trials(ctx, name, r.plan.traffic(r.path(c.Path), trials))
		if err != nil {
			return err
		}
		for _, s := range f.Scenarios {
			c.Risks = append(c.Risks, analysis.RiskOf(s, r.plan.Service))
		}
		if i == 0 {
			sources = slices.Insert(sources, 0, source{name, f})
			r.record.TrialRatePerS, r.record.Yearly = f.Plan.RatePerS, analysis.Yearly(c.Risks...)
		}
	}
	var err error
	r.record.Incident, err = findIncident(r.dir.Name(), sources, r.plan.Path, r.plan.Harms()[0])
	return err
}

// findHeadroom sweeps the candidate that the faults so far recommend, or else today's path.
func (r *review) findHeadroom(ctx context.Context) error {
	plan := r.plan.headroom(r.path(cmp.Or(analysis.Recommend(r.record.Candidates, r.plan.Harms()...), r.plan.Path)))
	capacity, err := measure(ctx, store.Sweeps, r.dir.Path("headroom"),
		func(dir *store.Dir[results.Capacity], previous *results.Capacity) (*results.Capacity, error) {
			stack, err := r.servers.Start(ctx, r.plan.spec(plan.Plan))
			if err != nil {
				return nil, err
			}
			capacity, err := sweep.Sweep(ctx, plan, stack, dir, previous, r.progress)
			return capacity, errors.Join(err, stack.Close())
		})
	if err != nil {
		return err
	}
	r.record.Headroom = &capacity.Limits[0]
	r.record.Anomalies = append(r.record.Anomalies, capacity.Anomalies...)
	return nil
}

func (r *review) path(label string) workloads.Path {
	i := slices.IndexFunc(r.plan.Candidates, func(p workloads.Path) bool { return p.Label() == label })
	return r.plan.Candidates[i]
}
