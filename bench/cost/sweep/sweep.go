package sweep

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"lockcost/bench/cost/internal/monitor"
	"lockcost/bench/cost/internal/rounds"
	"lockcost/bench/cost/testbed"
	"lockcost/bench/internal/experiment"
	"lockcost/env"
	"lockcost/env/poll"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/results/store"
	"lockcost/results/units"
	"lockcost/workloads"
)

// Run measures the plan's paths at each rate, and saves the record in dir as it goes. It resumes and ends as
// rounds.Experiment.Run does.
func (p Plan) Run(ctx context.Context, stack *env.Stack, dir *store.Dir[latency.Record], previous *latency.Record,
	watch func(experiment.Progress),
) (*latency.Record, error) {
	p.Plan = p.WithStatesOf(ctx, stack)
	p.Paths = p.withOwnPools()
	peak := p.Conditions(p.Networks()[0])
	peak.RatePerS = slices.Max(p.Rates)
	// The ledger needs room for payments only at the lowest rate. At each higher one, climber.fits decides.
	demands := testbed.Demands{PeakRate: p.maxRate(stack), PaymentRate: p.Rate}
	if stack.Owned { // jobs run only at a low rate
		peak.Effect, demands.PaymentRate = latency.EffectNone, 0
	}
	demands.Connections = []latency.Conditions{peak}
	return rounds.Experiment{
		Plan: p.testbedPlan(), Demands: demands, SoloDuration: p.soloDuration(), Duration: p.stepDuration,
		Describe: p.describe, Measure: p.climb,
		Announcement: func(paths []workloads.Path) string { return p.announcement(stack, paths) },
	}.Run(ctx, stack, dir, previous, watch)
}

// A climber measures the steps of all ladders.
type climber struct {
	*rounds.Runner
	plan  Plan
	probe *monitor.Probe // nil if no path locks in Redis
}

// climb measures steps until every ladder is complete. The steps that were added together alternate their rounds, so
// that a slow minute of the machine affects all paths alike. It does not keep the servers' CPU awake, because that
// would lower the CPU time from which a sweep says what to provision.
func (p Plan) climb(ctx context.Context, runner *rounds.Runner) (err error) {
	r := &climber{Runner: runner, plan: p}
	if p.Uses(workloads.Redis) {
		r.probe = r.Testbed.ProbeRedis(ctx)
	}
	for from := 0; err == nil && ctx.Err() == nil; {
		if err = r.finishSteps(ctx, latency.Comparisons(r.Record.Entries[from:])); err != nil || ctx.Err() != nil {
			break
		}
		r.watchIdle(ctx, r.Record.Entries[from:])
		from = len(r.Record.Entries)
		if err = r.addSteps(ctx); from == len(r.Record.Entries) {
			break
		}
	}
	return err
}

// addSteps adds the entries of the next steps to the record. At one of the user's rates, each path first runs alone,
// because taking turns would hide an overload.
func (r *climber) addSteps(ctx context.Context) error {
	var entries []latency.Entry
	for _, id := range r.plan.nextSteps(r.Record, func(s stepID) bool { return r.fits(ctx, s) }) {
		entries = append(entries, r.entryFor(id))
	}
	for i, entry := range entries {
		measured := func(e latency.Entry) bool { return e.TakesTurns && e.Conditions == entry.Conditions }
		if !r.plan.atUsersRate(entry) || slices.ContainsFunc(r.Record.Entries, measured) {
			continue
		}
		r.Watch(experiment.Progress{Step: describeSteps(latency.Comparisons(entries))})
		for r.Solos.Find(entry, analysis.Saturated, 0) == nil {
			if err := r.Solo(ctx, entry); err != nil {
				return err
			}
			if err := failedOver(*r.Solos[len(r.Solos)-1].Solo); err != nil {
				return err
			}
		}
		entries[i].Solo = r.Solos.Find(entry, analysis.Saturated, 0)
		entries[i].TakesTurns = !analysis.Overloads(entries[i])
	}
	r.Record.Entries = append(r.Record.Entries, entries...)
	return nil
}

// finishSteps measures rounds until none of the steps needs another.
func (r *climber) finishSteps(ctx context.Context, steps []latency.Comparison) error {
	var progress experiment.Progress
	for {
		steps = slices.DeleteFunc(steps, func(c latency.Comparison) bool { return !r.plan.needsRound(r.Record, c) })
		if len(steps) == 0 {
			return nil
		}
		progress.Step = cmp.Or(progress.Step, describeSteps(steps))
		for _, c := range steps {
			err := r.Round(ctx, c, r.lagWarmup(*c.Entries[0]), progress)
			if ctx.Err() != nil {
				return nil
			}
			for _, entry := range c.Entries {
				if err == nil {
					err = failedOver(entry.Rounds[len(entry.Rounds)-1])
				}
			}
			if err != nil {
				rounds.Abort(c, err)
				return err
			}
		}
	}
}

// lagWarmup returns the extra warm-up for an entry with a lagging replica, or 0 for any other. If the lag exhausts the
// pools, their queue grows until its operations time out. Before that, nearly every lock would still be granted.
func (r *climber) lagWarmup(entry latency.Entry) time.Duration {
	path, p := r.Testbed.Path(entry), r.plan
	if entry.Series != latency.SeriesLag || !path.WaitsForReplicas() {
		return 0
	}
	wait := min(entry.RTT(results.ReplicaRTT), cmp.Or(p.waitTimeout(path), p.OpTimeout)) +
		p.RedisRoundTrips(path)*entry.RTT(results.ClientRTT)
	if path.SharesConnection(p.Settings()) && !p.lagsBeyondSLO(entry) {
		return 2 * wait // WAITs share acknowledgments there, so it carries more than a pool of one
	}
	pools := float64(path.FixedPool(p.Settings()) * max(p.Instances, 1) * len(r.Testbed.Stack.Redis.AllShards()))
	if pools == 0 || entry.RatePerS*wait.Seconds() < pools {
		return 2 * wait
	}
	const maxTimeouts = 4
	growth := entry.RatePerS*wait.Seconds()/pools - 1 // of the wait for a connection, in seconds per second
	return time.Duration(float64(p.OpTimeout+p.AcquireTimeout) * min(1+1/growth, maxTimeouts))
}

// watchIdle looks for stalls without any load if Redis has stalled in most rounds of an entry. That tells a limit of
// the server from the work of another client.
func (r *climber) watchIdle(ctx context.Context, entries []latency.Entry) {
	const idleRounds = 3
	var idle latency.ServerStalls
	for _, c := range latency.Comparisons(entries) {
		for _, e := range c.Entries {
			step := analysis.StepOf(r.Record, *e)
			if step.Bottleneck != latency.BottleneckServerStalls || e.IdleStalls.WatchedNS > 0 ||
				!analysis.TooSlow(*e, step.SLOCheck) {
				continue
			}
			if idle.WatchedNS == 0 {
				_ = poll.Sleep(ctx, time.Second) // the last stall of the load may still go on
				r.probe.Take()
				if poll.Sleep(ctx, max(idleRounds*r.RoundLength(c), 5*time.Second)) != nil {
					return
				}
				idle = r.probe.Take()
			}
			e.IdleStalls = idle
		}
	}
}

// failedOver returns an error if Redis has failed over in a round. The steps that follow would otherwise take its
// recovery for a limit.
func failedOver(round latency.Round) error {
	if len(round.Failovers) > 0 {
		return fmt.Errorf("%s; resume the sweep with --out once Redis has recovered", round.Failovers[0])
	}
	return nil
}

// fits reports whether the connections that a step needs are available. If they are not, it notes that in the record.
func (r *climber) fits(ctx context.Context, s stepID) bool {
	entry := r.entryFor(s)
	err := r.Testbed.CheckRoom(ctx, s.conditions(), r.Testbed.Path(entry))
	if skipped := &r.Record.SkippedJobs; entry.HeldNS > 0 && r.plan.atUsersRate(entry) {
		*skipped = slices.DeleteFunc(*skipped, func(job latency.SkippedJob) bool { return job.Path == s.name })
		if err != nil {
			*skipped = append(*skipped, r.Testbed.SkippedJob(r.Testbed.Path(entry), s.rate, err))
		}
	} else if err != nil {
		r.Record.CutShort = fmt.Sprintf("%s was not measured at %s/s: %v", s.name, units.Rate(s.rate), err)
	}
	return err == nil
}

// entryFor returns a new entry for a step of a sweep.
func (r *climber) entryFor(s stepID) latency.Entry {
	entries := r.Testbed.Entries(s.conditions())
	entry := entries[slices.IndexFunc(entries, func(e latency.Entry) bool { return e.Name() == s.name })]
	entry.Series = s.series
	return entry
}

// describeSteps returns a line of progress, such as "lock alone: setnx at 1,000/s, fencing at 1,000/s".
func describeSteps(steps []latency.Comparison) string {
	var parts []string
	for _, c := range steps {
		for _, entry := range c.Entries {
			part := fmt.Sprintf("%s at %s/s", entry.Name(), units.Rate(c.RatePerS))
			if entry.Series == latency.SeriesLag {
				part += " with a lag of " + units.Lease(c.ReplicaRTTNS)
			}
			if entry.Series == latency.SeriesNagle {
				part += " after a reconnection"
			}
			parts = append(parts, part)
		}
	}
	return steps[0].Effect.Title() + ": " + strings.Join(parts, ", ")
}

// describe returns the plan that the record stores.
func (p Plan) describe(t *testbed.Testbed) latency.Plan {
	stored := t.StoredPlan()
	stored.Sweep = &latency.Sweep{RatesPerS: p.Rates, MaxRatePerS: p.maxRate(t.Stack), SLOs: p.SLOs}
	for _, path := range t.Paths {
		swept := latency.SweptPath{
			Name: path.Label(), WaitsForReplicas: path.WaitsForReplicas(), WaitTimeoutNS: int64(p.waitTimeout(path)),
			HoldsTransaction: path.Guard().HoldsTransaction, Commits: path.Commits(),
		}
		if swept.Shared = path.SharesConnection(p.Settings()); swept.Shared {
			swept.OnOwnPool = p.onOwnPool(path, t.Paths)
		} else {
			swept.Pool = path.FixedPool(p.Settings())
		}
		switch path.Service() {
		case workloads.Redis:
			swept.Redis = results.RolePrimary
		case workloads.RedlockNodes:
			swept.Redis = results.RoleRedlock
		}
		if !path.NeedsLedger() {
			swept.LockOf = t.Paths[slices.IndexFunc(t.Paths, path.SameLock)].Label()
		}
		stored.Sweep.Paths = append(stored.Sweep.Paths, swept)
	}
	return stored
}
