package cost

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"lockcost/bench/cost/internal/monitor"
	"lockcost/bench/internal/experiment"
	"lockcost/env"
	"lockcost/env/usage"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/workloads"
	"lockcost/workloads/lock"
)

// Testbed is a set of servers that is ready to be measured. The servers have been checked and warmed up,
// lockcost's tables exist, and the driver has been calibrated. The plan of a Testbed never changes. It is not
// safe for concurrent use.
type Testbed struct {
	Environment results.Environment
	Driver      latency.Driver
	Paths       []workloads.Path // the control and the plan's paths, except those that the servers cannot run

	servers
	skipped   []string // the paths that cannot run, each with the reason
	replicas  *int     // number of Redis replicas; nil if unknown
	meter     *usage.Meter
	primary   *monitor.Primary
	probe     *monitor.Probe // nil except in a sweep
	anomalies []latency.Anomaly
	reports   results.ServerReports

	skippedJobs []latency.SkippedJob         // see admitJobs
	refusals    map[latency.Conditions]error // see checkRoom
}

// NewTestbed prepares the stack for the plan. It calls watch before steps that take long.
// The caller must call Close.
func NewTestbed(ctx context.Context, plan Plan, stack *env.Stack, watch func(step string)) (*Testbed, error) {
	t, err := openTestbed(ctx, plan, stack)
	if err != nil {
		return nil, err
	}
	t.reports = t.askServers(ctx).Reports()
	if err := t.prepare(ctx, watch); err != nil {
		return nil, errors.Join(err, t.Close(ctx))
	}
	return t, nil
}

// openTestbed returns a Testbed whose tables exist, but whose servers have not been checked or warmed up.
func openTestbed(ctx context.Context, plan Plan, stack *env.Stack) (*Testbed, error) {
	namespace, err := newNamespace(ctx, plan, stack, "")
	if err != nil {
		return nil, err
	}
	return &Testbed{
		servers: servers{plan: plan, stack: stack, namespace: namespace, pools: new(workloads.Pools)},
		skipped: plan.Skipped, meter: usage.NewMeter(stack), refusals: map[latency.Conditions]error{},
		replicas: monitor.ReplicaCount(ctx, stack), primary: monitor.WatchPrimary(ctx, stack.Redis),
	}, nil
}

func (t *Testbed) prepare(ctx context.Context, watch func(step string)) (err error) {
	t.timeLedger(ctx)
	for _, path := range t.plan.measured() {
		watch("checking that the servers can run " + path.Label())
		switch err := t.check(ctx, path); {
		case err == nil:
			t.Paths = append(t.Paths, path)
		case t.plan.SkipUnsupported && !path.Control && errors.Is(err, lock.ErrUnsupported):
			t.skipped = append(t.skipped, err.Error())
		default:
			return err
		}
	}
	if len(t.skipped) > 0 && !slices.ContainsFunc(t.Paths, isSubject) {
		return fmt.Errorf("no path can run: %s", t.skipped[len(t.skipped)-1])
	}
	if err := t.admitJobs(ctx); err != nil {
		return err
	}
	t.pools.Close() // the checks have filled some, and inspecting the servers takes connections too
	if t.Paths, err = workloads.Observe(ctx, t.stack, t.baseSettings(), t.Paths); err != nil {
		return err
	}
	if err := t.checkConnections(t.Paths...); err != nil {
		return err
	}
	if err := checkProxyOverhead(ctx, t.stack, t.plan); err != nil {
		return err
	}
	if err := t.describe(ctx); err != nil {
		return err
	}
	watch("calibrating the driver")
	if t.Driver, err = choosePacing(ctx, t.servers); err != nil {
		return err
	}
	if t.plan.Share.Count > 0 { // the warm-up would send the whole rate from each driver
		return t.join(ctx)
	}
	notes, err := warmUp(ctx, t.servers, t.Paths, watch)
	t.Environment.Notes = append(t.Environment.Notes, notes...)
	if t.plan.sweeps() && t.plan.Uses(workloads.Redis) {
		t.probe = monitor.StartProbe(ctx, t.stack, t.namespace.KeyPrefix())
	}
	return err
}

// checkConnections checks the connection limits for every network and for each of the user's rates, so that a later
// one does not fail after the first has been measured.
func (t *Testbed) checkConnections(paths ...workloads.Path) (err error) {
	for _, network := range t.plan.Networks() {
		c := t.plan.Conditions(network)
		if t.plan.sweeps() {
			c.RatePerS = slices.Max(t.plan.Rates)
		}
		if t.plan.sweeps() && t.stack.Owned { // jobs run only at a low rate
			c.Effect = latency.EffectNone
		}
		for _, path := range paths {
			err = cmp.Or(err, t.unpaid(path).checkDemands(c, path))
		}
	}
	return err
}

func (t *Testbed) describe(ctx context.Context) (err error) {
	if err := t.configure(ctx, results.Network{}); err != nil {
		return err
	}
	if t.Environment, err = experiment.Describe(ctx, t.stack); err != nil {
		return err
	}
	t.Environment.ReleaseCommand = t.releaseCommand
	t.Environment.Clients = experiment.Clients(t.Paths)
	if prioritizeRedis(t.stack) {
		t.Environment.Placement.RedisPriority = "others lowered"
	}
	return nil
}

// join replaces the driver's private namespace, in which it checked the servers, with the one that all drivers
// share. Every driver removes the whole shared namespace when it ends.
func (t *Testbed) join(ctx context.Context) error {
	shared, err := newNamespace(ctx, t.plan, t.stack, t.plan.Share.id)
	if err != nil {
		return err
	}
	t.pools.Close() // that of the ledger is for the private tables
	private := t.namespace
	t.namespace = shared
	return errors.Join(private.Remove(ctx), shared.Register(ctx))
}

// Close removes lockcost's keys and tables, and nothing else.
func (t *Testbed) Close(ctx context.Context) error {
	t.probe.Close()
	t.pools.Close()
	err := t.namespace.Remove(ctx)
	if err != nil {
		t.namespace.Incidents = append(t.namespace.Incidents, err.Error())
	}
	err = errors.Join(err, t.meter.Close())
	t.primary.Close()
	return err
}

// Plan returns the plan in the form that a record stores, together with what is known about the servers.
func (t *Testbed) Plan() latency.Plan {
	plan := t.plan.record()
	plan.Env = t.stack.Backend
	plan.Replicas = t.replicas
	plan.Sentinels, plan.Shards = len(t.stack.Redis.Sentinels), len(t.stack.Redis.Shards)
	plan.NotRun = t.skipped
	plan.Sweep = t.sweepPlan()
	return plan
}

func (t *Testbed) planner() planner {
	return planner{
		Plan: t.plan, runnable: t.Paths, newEntries: t.Entries, ownServers: t.stack.Owned,
		oneServerCPU: t.stack.Owned && len(t.Environment.Placement.ServerCPUs) == 1,
	}
}

// Entries returns an entry for each path that can run under the conditions. An entry is the latency.Entry in
// which a record stores that path's rounds. It has none yet.
func (t *Testbed) Entries(c latency.Conditions) (entries []latency.Entry) {
	for _, path := range t.Paths {
		if path.NeedsLedger() && c.Effect != latency.EffectCharge || path.Control && c.LedgerSync {
			continue
		}
		entry := toEntry(path)
		entry.Conditions = c
		entry.Durability = t.durability(path, c)
		if c.Effect == latency.EffectCharge && t.plan.holdsConnection(path) {
			entry.HeldNS = int64(t.plan.Hold)
		}
		entries = append(entries, entry)
	}
	return entries
}

// durability returns how many servers have the path's lock when it is granted, and whether the ledger syncs
// its commits. It returns nil for a control, and if there is neither a lock nor a ledger to describe.
func (t *Testbed) durability(path workloads.Path, c latency.Conditions) *latency.Durability {
	settings, replicas := t.settings(c), 0
	if t.replicas != nil {
		replicas = *t.replicas
	}
	// lockcost can see that a lock library sends WAIT, but not how many replicas it asks for, so assume one.
	if path.Client() != nil {
		settings.WaitReplicas = min(1, replicas)
	}
	d := durability(path, t.Environment, settings)
	// t.Environment may not list the replicas of the user's own servers, so count them here.
	if d != nil && path.Service() == workloads.Redis {
		d.Nodes = max(d.Nodes, 1+replicas)
	}
	if d != nil && c.LedgerSync {
		d.Ledger = string(env.CommitSynced)
	}
	return d
}

// synced reports whether a server syncs to disk in every job of one of the schedule's paths.
func (t *Testbed) synced(s Schedule) bool {
	return slices.ContainsFunc(s.Paths, func(path workloads.Path) bool {
		d := t.durability(path, s.Conditions)
		return d != nil && (d.Disk > 0 || d.Ledger == string(env.CommitSynced))
	})
}

// Path returns the path that belongs to an entry, which must come from Entries.
func (t *Testbed) Path(entry latency.Entry) workloads.Path {
	return t.Paths[slices.IndexFunc(t.Paths, func(p workloads.Path) bool { return p.Label() == entry.Name() })]
}

// Measure runs a schedule and returns a round for each of its paths, with a verdict. It calls watch with each
// interval. The rounds are nil if nothing was measured, for example because ctx has ended. If Measure returns
// both rounds and an error, the rounds can still be used.
func (t *Testbed) Measure(ctx context.Context, s Schedule, watch func(experiment.Interval),
) (_ []latency.Round, err error) {
	if ctx.Err() != nil {
		return nil, nil
	}
	defer func() { err = t.primary.Explain(ctx, err) }()
	s.ExtraWarmup += t.distanceWarmup(s.Conditions)
	plan := t.plan.load(s)
	plan.Sleep = !t.Driver.Spins || t.stack.SharesDriverCPUs()
	data := t.namespace.Allocate(plan, s.Effect)
	if s.Hot {
		t.namespace.Heat(data, t.plan.Keys, t.plan.HotShare, t.plan.AcquireTimeout)
	}

	start := time.Now()
	t.pools.Swapped = s.Round%2 == 1
	open, err := t.reopen(ctx, s.Conditions, s.Paths...)
	if err != nil {
		return nil, err
	}
	defer open.close()
	if err := data.Seed(ctx); err != nil {
		return nil, err
	}
	before := t.askServers(ctx)
	t.reports.Extend(before.Reports()...)
	unloaded := time.Since(start)
	if data.Plan.Start, err = t.plan.Share.awaitStart(ctx); err != nil {
		return nil, err
	}
	logs, err := openLogs(s)
	if err != nil {
		return nil, err
	}

	m := measurement{
		plan: t.plan, schedule: s, synced: t.synced(s), stack: t.stack, meter: t.meter, primary: t.primary,
		probe: t.probe, sessions: open, namespace: t.namespace, data: data, logs: logs, watch: watch,
	}
	incidents := len(t.namespace.Incidents)
	rounds, err := m.run(ctx)
	if len(t.namespace.Incidents) > incidents || slices.ContainsFunc(rounds, spoilsConnections) {
		t.pools.Close()
	}
	after := t.askServers(ctx).Since(before)
	t.reports.Extend(after...)
	t.anomalies = append(t.anomalies, m.anomalies...)
	judged := t.Plan()
	judged.RatePerS = s.RatePerS
	judged.DurationNS = int64(s.Duration)
	for i := range rounds {
		if !t.stack.Owned && !s.Hot && !rounds[i].Interrupted { // the queue of a hot key takes any time to drain
			rounds[i].UnloadedNS = int64(unloaded + time.Since(rounds[i].StartedAt) - plan.Duration)
		}
		t.ledgerTime = max(t.ledgerTime, ledgerTimeOf(rounds[i]))
		rounds[i].ReplicaChanged = slices.ContainsFunc(after, t.replicaChanged)
		analysis.SetVerdicts(&rounds[i], toEntry(s.Paths[i]), judged)
	}
	return rounds, err
}

// distanceWarmup returns how much longer than Plan.warmup the first job takes with the RTTs of the user's servers.
func (t *Testbed) distanceWarmup(c latency.Conditions) time.Duration {
	if t.plan.Share.Count > 0 { // each driver measures other RTTs, and all must follow the same plan
		return 0
	}
	distant := c
	distant.ClientRTTNS += int64(t.stack.Budgets[env.KindRedis].RTT)
	distant.LedgerRTTNS += int64(t.stack.Budgets[env.KindLedger].RTT)
	return t.plan.warmup(distant) - t.plan.warmup(c)
}

// replicaChanged reports whether a replica of Redis has reconnected during a round, or was missing at its end.
func (t *Testbed) replicaChanged(r results.ServerReport) bool {
	lacksOne := t.replicas != nil && len(r.Replicas) > 0 && r.Replicas[0].Value < *t.replicas
	return r.Server != string(results.RoleLedger) && (r.Resyncs > 0 || lacksOne)
}

// spoilsConnections reports whether the next schedule needs new connections, because these may lead to a former
// primary, or still have a queue of WAITs whose callers have given up.
func spoilsConnections(round latency.Round) bool {
	return len(round.Failovers) > 0 || round.Driver.BlocksConnection && round.Censored() > 0
}

func (t *Testbed) askServers(ctx context.Context) monitor.Snapshot {
	return monitor.Servers{
		Stack: t.stack, Primary: t.primary, Tables: t.namespace.Tables,
		WaitsForReplicas: slices.ContainsFunc(t.Paths, workloads.Path.WaitsForReplicas),
	}.Ask(ctx)
}

// Report adds what Measure and Close have found since the last call to anomalies, e.Incidents and e.Reports. It
// reports whether there were any anomalies or incidents.
func (t *Testbed) Report(anomalies *[]latency.Anomaly, e *results.Environment) (found bool) {
	found = t.anomalies != nil || t.namespace.Incidents != nil
	*anomalies, t.anomalies = append(*anomalies, t.anomalies...), nil
	e.Incidents, t.namespace.Incidents = t.namespace.AddIncidents(e.Incidents, t.namespace.Incidents...), nil
	e.Reports.Extend(t.reports...)
	t.reports = nil
	return found
}
