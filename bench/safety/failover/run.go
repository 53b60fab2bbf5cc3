package failover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"lockcost/bench/internal/experiment"
	"lockcost/bench/safety/history"
	"lockcost/bench/safety/internal/client"
	"lockcost/env"
	"lockcost/env/reexec"
	"lockcost/results/safety"
	"lockcost/results/store"
	"lockcost/workloads"
	"lockcost/workloads/provider"
)

// Subprocesses returns the subprocesses of fault injection.
func Subprocesses() []reexec.Worker { return append(client.Subprocesses(), provider.Worker()) }

// maxFailures decides when Run gives up. It does so once that many consecutive trials have failed to run for each that
// runs at once on two CPUs.
const maxFailures = 3

// Run runs the plan's trials on servers that it starts, and saves each to dir when it
// ends. If previous is not nil, Run resumes or extends that run. After cancellation or an
// error it returns what was saved so far.
func Run(
	ctx context.Context, plan Plan, servers env.Backend, dir *store.Dir[safety.Failover],
	previous *safety.Failover, progress func(experiment.Progress),
) (record *safety.Failover, err error) {
	if err := env.RequireLinux("injecting faults"); err != nil {
		return previous, err
	}
	progress(experiment.Progress{Step: "starting the ledger and checking the servers"})
	common, err := plan.start(ctx, servers)
	if err != nil {
		return previous, err
	}
	defer func() { err = errors.Join(err, common.close()) }()
	environment, err := experiment.Describe(ctx, common.stack)
	if err == nil {
		err = errors.Join(plan.checkPaths(ctx, common.stack), plan.checkScenarios(environment), common.stopAllButLedger())
	}
	if err != nil {
		return previous, err
	}
	environment.Clients = experiment.Clients(plan.Paths)
	r := &runner{plan: plan, dir: dir, progress: progress, shared: common, cells: plan.cells()}
	r.record = &safety.Failover{
		Schema: safety.FailoverSchema, StartedAt: time.Now().UTC(), Environment: environment,
		Plan: safety.FailoverPlan{
			Trials: plan.Trials, RatePerS: plan.Rate, Cluster: plan.cluster(), Endpoint: plan.endpoint(),
			Seed: rand.Uint64(), Env: common.stack.Backend, NotRun: plan.Skipped, Service: plan.Service,
		},
		Coverage:    map[string]map[safety.FaultClass]safety.Coverage{},
		Interrupted: true, // cleared at the end, so that it stays set if lockcost is killed
	}
	if plan.Uses(workloads.Redis) {
		r.record.Plan.Replicas = plan.Replicas
	}
	for _, path := range r.plan.Paths {
		r.record.Coverage[path.Label()] = r.plan.coverage(path)
	}
	for _, c := range r.cells {
		r.record.Scenarios = append(r.record.Scenarios, c.entry())
	}
	if previous != nil {
		if err := r.resume(previous); err != nil {
			return previous, fmt.Errorf("cannot resume %s: %w", dir.Name(), err)
		}
	}
	if err := r.save(); err != nil {
		return r.record, err
	}
	r.trials(ctx)
	r.record.Interrupted = r.failure != nil || ctx.Err() != nil
	return r.record, errors.Join(r.failure, r.save())
}

// settingsOf returns, as a string for comparison, the settings that must be equal for the trials of two runs to be
// combined. They can differ despite equal flags, because another version of lockcost may have other defaults.
func settingsOf(s safety.Scenario) string {
	return fmt.Sprintln(s.TTLNS, s.RatePerS, s.HoldNS, s.Replicas, s.DownAfterNS, s.ReplicaRTTNS)
}

// resume replaces the new record with an earlier one, which may have fewer trials. The caller
// has checked that the flags are the same, but other servers may be installed now.
func (r *runner) resume(previous *safety.Failover) error {
	was, now := previous.Plan, r.record.Plan
	if now.Trials < was.Trials || now.Trials == was.Trials && !previous.Interrupted {
		return fmt.Errorf("to add trials, --trials must exceed %d", was.Trials)
	}
	if was.Cluster != now.Cluster || was.Endpoint != now.Endpoint { // a lock library's configuration can change it
		return errors.New("its first run had another topology")
	}
	if len(previous.Scenarios) != len(r.record.Scenarios) {
		return errors.New("its first run had other scenarios or paths")
	}
	for i, s := range r.record.Scenarios {
		found := slices.IndexFunc(previous.Scenarios, func(old safety.Scenario) bool {
			return old.ID() == s.ID() && old.PathLabel() == s.PathLabel()
		})
		if found < 0 {
			return fmt.Errorf("%s was not part of its first run", r.cells[i].label())
		}
		if old := previous.Scenarios[found]; settingsOf(old) != settingsOf(s) {
			return fmt.Errorf("%s had other settings in its first run", r.cells[i].label())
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

// runner holds the state of one call of Run.
type runner struct {
	plan     Plan
	dir      *store.Dir[safety.Failover]
	progress func(experiment.Progress)
	shared   *sharedServers

	mu        sync.Mutex
	record    *safety.Failover
	cells     []*cell
	saved     time.Time
	done      int
	total     int
	failures  int // number of consecutive trials that failed to run
	failure   error
	startedAt time.Time
	cancel    context.CancelFunc
}

// task is one trial to run.
type task struct {
	cell  int
	index int
}

// trials runs all remaining trials in three groups, each in random order. The untimed trials of weight 1 (see
// cell.weight) run first, in parallel. The heavier untimed ones follow, also in parallel. They are kept apart
// because starting their servers would disturb the Sentinels of the light ones. Timed trials come last and run
// one at a time, or two with Plan.Quick.
func (r *runner) trials(ctx context.Context) {
	ctx, r.cancel = context.WithCancel(ctx)
	defer r.cancel()
	var light, heavy, exclusive []task
	for i, c := range r.cells {
		done := r.record.Scenarios[i].Runs
		for index := range min(r.plan.Trials, cmp.Or(c.scenario.MaxTrials, MaxTrials)) {
			switch {
			case slices.ContainsFunc(done, func(t safety.Trial) bool { return t.Index == index }):
				// An earlier run has already done this trial.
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
	shuffle := rand.New(rand.NewPCG(r.record.Plan.Seed, 0))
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
}

// parallel runs up to n tasks at once. A task counts as many times as its cell's weight.
func (r *runner) parallel(ctx context.Context, tasks []task, n int) {
	room := newAdmission(resources{cpuWeight: n, ledgerConnections: r.shared.connections, openFiles: env.FreeFiles()})
	var running sync.WaitGroup
	for _, k := range tasks {
		release, err := room.admit(ctx, r.cells[k.cell].needs())
		if err != nil {
			break
		}
		running.Go(func() {
			defer release()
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
		o = &outcome{trial: safety.Trial{StartedAt: time.Now().UTC()}}
	}
	if err != nil {
		o.trial.Inconclusive = "could not be run: " + err.Error()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if err == nil {
		r.failures = 0
	} else {
		r.failures++
	}
	if r.failures >= maxFailures*min(r.plan.parallelism(), 2*trialsPerCPU) {
		r.failure = cmp.Or(r.failure,
			fmt.Errorf("%d trials in a row could not be run, the last %s: %w", r.failures, c.label(), err))
	}
	r.failure = cmp.Or(r.failure, r.add(k, o))
	if r.failure != nil {
		r.cancel()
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
	if entry.Timed && o.trial.Inconclusive == "" {
		o.ops.Ops = history.WithoutRetries(o.ops.Ops)
		entry.Timeline = o.ops.AddTo(entry.Timeline, history.BucketWidth)
	}
	if time.Since(r.saved) < saveInterval {
		return nil
	}
	return r.save()
}

// save writes the current record.
func (r *runner) save() error {
	r.saved = time.Now()
	r.record.EndedAt = r.saved.UTC()
	safety.SummarizeFailover(r.record)
	if err := r.dir.Save(r.record); err != nil {
		return fmt.Errorf("saving the results: %w", err)
	}
	return nil
}
