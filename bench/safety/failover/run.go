package failover

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"reflect"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"lockcost/bench/internal/experiment"
	"lockcost/bench/safety/history"
	"lockcost/bench/safety/internal/client"
	"lockcost/env"
	"lockcost/env/reexec"
	"lockcost/results"
	"lockcost/results/analysis"
	"lockcost/results/store"
	"lockcost/workloads/provider"
)

// Subprocesses returns the subprocesses of fault injection.
func Subprocesses() []reexec.Worker { return append(client.Subprocesses(), provider.Worker()) }

// maxFailures, times the parallelism, is how many consecutive trials may fail to run
// before Run gives up.
const maxFailures = 3

// Run runs the plan's trials on servers that it starts, and saves each to dir when it
// ends. If previous is not nil, Run resumes or extends that run. After cancellation or an
// error it returns what was saved so far.
func Run(
	ctx context.Context, plan Plan, servers env.Provider, dir *store.Dir[results.Failover],
	previous *results.Failover, progress func(experiment.Progress),
) (record *results.Failover, err error) {
	r := &runner{plan: plan, dir: dir, progress: progress}
	progress(experiment.Progress{Step: "starting the ledger and checking the servers"})
	environment, err := r.start(ctx, servers)
	if err != nil {
		return previous, err
	}
	defer func() { err = errors.Join(err, r.shared.close()) }()
	r.record = &results.Failover{
		Schema: results.FailoverSchema, StartedAt: time.Now().UTC(), Environment: environment,
		Interrupted: true, // until the end: a driver that is killed cannot write it
	}
	r.record.Plan = r.plan.record() // without the skipped paths
	r.record.Plan.Env = r.shared.stack.Provider
	r.record.Coverage = map[string]map[results.FaultClass]results.Coverage{}
	for _, path := range r.plan.Paths {
		r.record.Coverage[path.Label()] = r.plan.coverage(path)
	}
	r.cells = r.plan.cells()
	for _, c := range r.cells {
		r.record.Scenarios = append(r.record.Scenarios, c.entry())
	}
	if previous != nil {
		if err := r.resume(previous); err != nil {
			return previous, fmt.Errorf("cannot resume %s: %w", dir.Name(), err)
		}
	}
	if err := r.trials(ctx); err != nil || ctx.Err() != nil {
		return r.interrupted(err)
	}
	r.record.Interrupted = false
	return r.record, r.save()
}

// resume replaces the new record with an earlier one, which may have fewer trials.
func (r *runner) resume(previous *results.Failover) error {
	was, now := previous.Plan, r.record.Plan
	if now.Trials < was.Trials || now.Trials == was.Trials && !previous.Interrupted {
		return fmt.Errorf("to add trials, --trials must exceed %d", was.Trials)
	}
	now.Parallel = max(was.Parallel, now.Parallel)
	was.Trials, was.Parallel = now.Trials, now.Parallel
	was.Seed = now.Seed           // it only shuffles the remaining trials
	was.NotRun = now.NotRun       // its reasons may quote a log, which differs each time
	was.Scenarios = now.Scenarios // compared below, in any order
	if !reflect.DeepEqual(was, now) || len(previous.Scenarios) != len(r.record.Scenarios) {
		return errors.New("the flags differ from those of its first run")
	}
	for i, s := range r.record.Scenarios {
		found := slices.IndexFunc(previous.Scenarios, func(old results.Scenario) bool {
			return old.ID() == s.ID() && old.PathLabel() == s.PathLabel()
		})
		if found < 0 {
			return fmt.Errorf("%s was not part of its first run", r.cells[i].label())
		}
		r.record.Scenarios[i] = previous.Scenarios[found]
	}
	if was, now := previous.Environment.Ledger(), r.record.Environment.Ledger(); was != now {
		return fmt.Errorf("the ledger was %s, now %s", was, now)
	}
	previous.Plan, previous.Scenarios, previous.Interrupted = now, r.record.Scenarios, true
	r.record = previous
	return nil
}

// runner is one call of Run.
type runner struct {
	plan     Plan
	dir      *store.Dir[results.Failover]
	progress func(experiment.Progress)
	shared   *shared

	mu        sync.Mutex
	record    *results.Failover
	cells     []*cell
	saved     time.Time
	done      int
	total     int
	failures  int // consecutive
	failure   error
	startedAt time.Time
	cancel    context.CancelCauseFunc
}

// task is one trial to run.
type task struct {
	cell  int
	index int
}

// trials runs every trial, in three shuffled groups. The first two are untimed and run in
// parallel; the light ones go first, because starting heavy servers would disturb their
// Sentinels. Timed trials come last and run one at a time.
func (r *runner) trials(ctx context.Context) error {
	ctx, r.cancel = context.WithCancelCause(ctx)
	defer r.cancel(nil)
	if err := r.save(); err != nil {
		return err
	}
	var light, heavy, exclusive []task
	for i, c := range r.cells {
		done := r.record.Scenarios[i].Runs
		for index := range r.plan.Trials {
			switch {
			case slices.ContainsFunc(done, func(t results.Trial) bool { return t.Index == index }):
				// already done by an earlier run
			case c.scenario.Timed:
				exclusive = append(exclusive, task{i, index})
			case c.weight() > 1:
				heavy = append(heavy, task{i, index})
			default:
				light = append(light, task{i, index})
			}
		}
	}
	r.total = len(light) + len(heavy) + len(exclusive)
	r.startedAt = time.Now()
	r.progress(experiment.Progress{Step: "injecting faults", Unit: "trials", Total: r.total})
	shuffle := rand.New(rand.NewPCG(r.plan.Seed, 0))
	run := func(tasks []task, parallelism int) {
		shuffle.Shuffle(len(tasks), func(i, j int) { tasks[i], tasks[j] = tasks[j], tasks[i] })
		r.parallel(ctx, tasks, parallelism)
	}
	run(light, r.plan.parallelism())
	run(heavy, r.plan.parallelism())
	if r.plan.Quick {
		run(exclusive, 2)
	} else {
		run(exclusive, 1)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return errors.Join(r.failure, r.save())
}

// parallel runs up to n tasks at once. A heavy one counts as several.
func (r *runner) parallel(ctx context.Context, tasks []task, n int) {
	slots := semaphore.NewWeighted(int64(n))
	var running sync.WaitGroup
	for _, k := range tasks {
		weight := int64(min(n, r.cells[k.cell].weight()))
		if slots.Acquire(ctx, weight) != nil {
			break
		}
		running.Go(func() {
			defer slots.Release(weight)
			r.run(ctx, k, n == 1)
		})
	}
	running.Wait()
}

// run runs one trial and saves its outcome. A trial that ctx interrupted is
// dropped.
func (r *runner) run(ctx context.Context, k task, exclusive bool) {
	if ctx.Err() != nil {
		return
	}
	c := r.cells[k.cell]
	o, err := c.runConclusive(ctx, r.shared, exclusive)
	if ctx.Err() != nil && (o == nil || err != nil) {
		return
	}
	if o == nil {
		o = &outcome{trial: results.Trial{StartedAt: time.Now().UTC()}}
	}
	if err != nil {
		o.trial.Inconclusive = "could not be run: " + err.Error()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if err == nil {
		r.failures = 0
	} else if r.failures++; r.failures >= maxFailures*r.plan.parallelism() {
		r.stop(fmt.Errorf("%d trials in a row could not be run, the last %s: %w", r.failures, c.label(), err))
	}
	if err := r.add(k, o); err != nil {
		r.stop(err)
	}
	r.done++
	remaining := time.Since(r.startedAt) / time.Duration(r.done) * time.Duration(r.total-r.done) // at the pace so far
	r.progress(experiment.Progress{
		Step: "injecting faults", Unit: "trials", Done: r.done, Total: r.total, Last: c.label(), Remaining: remaining,
	})
}

// saveInterval is the shortest time between two writes of the record while trials
// run, because the record grows to megabytes. Each history is written at once.
const saveInterval = 5 * time.Second

// add adds a trial to the record. If its history cannot be written, the trial is dropped,
// so that a resumed run repeats it.
func (r *runner) add(k task, o *outcome) error {
	entry := &r.record.Scenarios[k.cell]
	o.trial.Index, o.ops.Trial = k.index, k.index
	if len(o.ops.Ops) > 0 {
		o.trial.History = entry.HistoryName(k.index)
		if err := history.Write(r.dir.Path(o.trial.History), o.ops.Header, o.ops.Ops); err != nil {
			return err
		}
	}
	entry.Runs = append(entry.Runs, o.trial)
	if len(entry.Runs) == r.plan.Trials { // before saving: a resumed run does not merge complete cells
		if err := r.merge(entry); err != nil {
			return err
		}
	}
	if time.Since(r.saved) < saveInterval {
		return nil
	}
	return r.save()
}

func (r *runner) stop(err error) {
	if r.failure == nil {
		r.failure = err
	}
	r.cancel(err)
}

// merge computes the timeline of a timed cell. It reads their histories back from
// disk, since all cells together would not fit into memory.
func (r *runner) merge(entry *results.Scenario) error {
	if !entry.Timed {
		return nil
	}
	var all []history.History
	for _, t := range entry.Runs {
		if t.Inconclusive != "" || t.History == "" {
			continue
		}
		head, ops, err := history.Read(r.dir.Path(t.History))
		if errors.Is(err, fs.ErrNotExist) {
			return nil // removed to save space: the cell keeps what was computed earlier
		}
		if err != nil {
			return err
		}
		all = append(all, history.History{Header: head, Ops: history.WithoutRetries(ops)})
	}
	if len(all) > 0 {
		entry.Timeline = history.Timeline(all, history.BucketWidth)
	}
	return nil
}

// save writes the current record.
func (r *runner) save() error {
	r.saved = time.Now()
	r.record.EndedAt = r.saved.UTC()
	analysis.SummarizeFailover(r.record)
	if err := r.dir.Save(r.record); err != nil {
		return fmt.Errorf("saving the results: %w", err)
	}
	return nil
}

// interrupted saves the record and marks it as interrupted.
func (r *runner) interrupted(err error) (*results.Failover, error) {
	for i := range r.record.Scenarios {
		if entry := &r.record.Scenarios[i]; len(entry.Runs) < r.plan.Trials { // complete ones are merged already
			err = errors.Join(err, r.merge(entry))
		}
	}
	return r.record, errors.Join(err, r.save())
}
