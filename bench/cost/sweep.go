package cost

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"lockcost/bench/internal/experiment"
	"lockcost/bench/load"
	"lockcost/env"
	"lockcost/env/poll"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/results/stats"
	"lockcost/results/units"
	"lockcost/workloads"
)

// DefaultMaxRate is the default of Plan.MaxRate on the servers that lockcost starts, per second.
const DefaultMaxRate = 64_000

// DefaultSLO is the SLO of a sweep or a review unless the user names another.
var DefaultSLO = latency.SLO{Span: latency.SpanAcquire, Percentile: results.P99, LimitNS: int64(5 * time.Millisecond)}

// AsSweep returns the plan as a sweep that begins with the given rates, of which there must be at least one.
func (p Plan) AsSweep(rates []float64) Plan {
	p.Rates = slices.Compact(slices.Sorted(slices.Values(rates)))
	p.Rate = p.Rates[0]
	return p
}

// maxRate returns the highest rate that a sweep tries, per second. The user's servers have other clients, so unless the
// user asks for more, they get only enough to show that the user's rates leave room.
func (p Plan) maxRate(stack *env.Stack) float64 {
	switch {
	case p.MaxRate > 0 || !p.sweeps():
		return p.MaxRate
	case stack.Owned:
		return max(DefaultMaxRate, slices.Max(p.Rates))
	}
	return min(2*slices.Max(p.Rates), load.MaxRate)
}

func (p Plan) sweeps() bool { return p.Rates != nil }

// withOwnPools returns the paths of a sweep, in which each that blocks a shared connection is followed by the way out:
// the same path on a pool of its own. It adds none that the user has listed.
func (p Plan) withOwnPools() (paths []workloads.Path) {
	rate := slices.Max(p.Rates) / float64(max(p.Instances, 1))
	release := p.Networks()[0].RTT(results.ClientRTT)
	size := min(analysis.PoolForWait(rate, p.WaitTimeout, release, p.SLOs), workloads.MaxPool)
	for _, path := range p.Paths {
		paths = append(paths, path)
		if path.BlocksConnection(p.settings()) && p.onOwnPool(path, slices.Concat(p.Paths, paths)) == "" {
			paths = append(paths, path.WithPool(p.settings(), size))
		}
	}
	return paths
}

// onOwnPool returns the label of a path that differs from a given one only in having a pool, or "".
func (p Plan) onOwnPool(path workloads.Path, among []workloads.Path) string {
	for _, other := range among {
		if !other.SharesConnection(p.settings()) && other.SameButForConnections(path) {
			return other.Label()
		}
	}
	return ""
}

// checkSweep checks the flags of a sweep.
func (p Plan) checkSweep() error {
	if !p.sweeps() {
		return nil
	}
	const longestStep = 2 * time.Minute
	peak := slices.Max(p.Rates)
	err := cmp.Or(
		experiment.ErrorIf(!(p.Rate > 0 && peak <= load.MaxRate),
			"--rate: each must be above 0 and at most %d", load.MaxRate),
		experiment.ErrorIf(p.MaxRate != 0 && !(p.MaxRate >= peak && p.MaxRate <= load.MaxRate),
			"--max-rate %v: must be from --rate %v to %d per second", p.MaxRate, peak, load.MaxRate),
		experiment.ErrorIf(p.Rounds < stats.MinRounds,
			"--rounds %d: an SLO needs at least %d for a confidence interval", p.Rounds, stats.MinRounds),
		experiment.ErrorIf(slices.ContainsFunc(p.Paths, func(path workloads.Path) bool { return path.Control }),
			"--paths: the controls null and ping take no lock, so they have no capacity limit"),
		experiment.ErrorIf(len(p.Networks()) > 1,
			"--replica-rtt, --ledger-rtt, --client-rtt: a sweep takes one value of each; "+experiment.WhichReplica),
	)
	for i, slo := range p.SLOs {
		lowest := float64(samplesFor(slo)) / longestStep.Seconds()
		err = cmp.Or(err,
			experiment.ErrorIf(slices.Contains(p.SLOs[:i], slo), "--slo: %s is listed twice", slo),
			experiment.ErrorIf(slo.Span == latency.SpanJob && !p.Ledger, "--slo %s: requires a ledger", slo),
			experiment.ErrorIf(p.Rate < lowest, "--slo %s: --rate %v would take over %v to yield its samples; use at least %d",
				slo, p.Rate, longestStep, int(lowest)+1),
			experiment.ErrorIf(slo.LimitNS >= int64(p.OpTimeout+p.AcquireTimeout+p.Hold),
				"--slo %s: must be below --op-timeout %v", slo, p.OpTimeout),
		)
	}
	return err
}

// samplesFor returns how many samples a step collects for an SLO. With only the minimum, the confidence interval would
// end at the slowest of them.
func samplesFor(slo latency.SLO) int64 { return 2 * results.MinSamples(slo.Percentile) }

// stepDuration returns the measured time of each path in a round of a sweep. It is longer than p.Duration if the SLOs
// need more samples, or if few paths take turns, so that the user's rates are always watched for about as long.
func (p Plan) stepDuration(c latency.Comparison) time.Duration {
	const turns = 3
	entry, duration := *c.Entries[0], p.Duration
	if entry.TakesTurns {
		duration = max(duration, turns*duration/time.Duration(len(c.Entries)))
	}
	if entry.Series == latency.SeriesNagle { // its tail can come from as few as two stalls a second
		duration *= 2
	}
	rounds, _ := p.stepRounds(entry)
	for _, slo := range p.SLOs {
		if seconds := float64(samplesFor(slo)) / entry.RatePerS / float64(rounds); entry.Series != latency.SeriesWork {
			duration = max(duration, time.Duration(seconds*float64(time.Second)).Round(time.Millisecond))
		}
	}
	return duration
}

// nagleHold returns how long a job pays in a step of latency.SeriesNagle. That matters there, because an early release
// is the write that carries the ACK for which the replica waits. An ACK is delayed by 40 ms at most, so with random
// arrivals, a very long payment would only make the rounds longer.
func (p Plan) nagleHold() time.Duration {
	const longest = 500 * time.Millisecond
	hold := cmp.Or(p.NagleHold, p.Hold)
	if p.Arrivals == load.Poisson {
		return min(hold, longest)
	}
	return hold
}

// lagWarmup returns the extra warm-up for an entry with a lagging replica, or 0 for any other. If the lag exhausts the
// pools, their queue grows until its operations time out. Before that, nearly every lock would still be granted.
func (t *Testbed) lagWarmup(entry latency.Entry) time.Duration {
	path, p := t.Path(entry), t.plan
	if entry.Series != latency.SeriesLag || !path.WaitsForReplicas() {
		return 0
	}
	wait := min(entry.RTT(results.ReplicaRTT), cmp.Or(p.waitTimeout(path), p.OpTimeout)) +
		p.redisRoundTrips(path)*entry.RTT(results.ClientRTT)
	if path.SharesConnection(p.settings()) && !p.lagsBeyondSLO(entry) {
		return 2 * wait // WAITs share acknowledgments there, so it carries more than a pool of one
	}
	pools := float64(path.FixedPool(p.settings()) * max(p.Instances, 1) * len(t.stack.Redis.AllShards()))
	if pools == 0 || entry.RatePerS*wait.Seconds() < pools {
		return 2 * wait
	}
	const maxTimeouts = 4
	growth := entry.RatePerS*wait.Seconds()/pools - 1 // of the wait for a connection, in seconds per second
	return time.Duration(float64(p.OpTimeout+p.AcquireTimeout) * min(1+1/growth, maxTimeouts))
}

// sweepPlan returns the part of the stored plan that describes a sweep, or nil for a run.
func (t *Testbed) sweepPlan() *latency.Sweep {
	if !t.plan.sweeps() {
		return nil
	}
	sweep := &latency.Sweep{RatesPerS: t.plan.Rates, MaxRatePerS: t.plan.maxRate(t.stack), SLOs: t.plan.SLOs}
	for _, path := range t.Paths {
		swept := latency.SweptPath{
			Name: path.Label(), WaitsForReplicas: path.WaitsForReplicas(), WaitTimeoutNS: int64(t.plan.waitTimeout(path)),
			HoldsTransaction: path.Guard().HoldsTransaction, Commits: path.Commits(),
		}
		if swept.Shared = path.SharesConnection(t.plan.settings()); swept.Shared {
			swept.OnOwnPool = t.plan.onOwnPool(path, t.Paths)
		} else {
			swept.Pool = path.FixedPool(t.plan.settings())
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
		sweep.Paths = append(sweep.Paths, swept)
	}
	return sweep
}

// entryFor returns a new entry for a step of a sweep.
func (t *Testbed) entryFor(s stepID) latency.Entry {
	entries := t.Entries(s.conditions())
	entry := entries[slices.IndexFunc(entries, func(e latency.Entry) bool { return e.Name() == s.name })]
	entry.Series = s.series
	return entry
}

// sweep measures steps until every ladder is complete. The steps that were added together alternate their rounds, so
// that a slow minute of the machine affects all paths alike. When ctx ends it returns without an error.
func (r *runner) sweep(ctx context.Context) (err error) {
	for from := 0; err == nil && ctx.Err() == nil; {
		if err = r.finishSteps(ctx, latency.Comparisons(r.record.Entries[from:])); err != nil || ctx.Err() != nil {
			break
		}
		r.watchIdle(ctx, r.record.Entries[from:])
		from = len(r.record.Entries)
		if err = r.addSteps(ctx); from == len(r.record.Entries) {
			break
		}
	}
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// addSteps adds the entries of the next steps to the record. At one of the user's rates, each path first runs alone,
// because taking turns would hide an overload.
func (r *runner) addSteps(ctx context.Context) error {
	plan := r.testbed.plan
	var entries []latency.Entry
	for _, id := range plan.nextSteps(r.record, func(s stepID) bool { return r.fits(ctx, s) }) {
		entries = append(entries, r.testbed.entryFor(id))
	}
	for i, entry := range entries {
		measured := func(e latency.Entry) bool { return e.TakesTurns && e.Conditions == entry.Conditions }
		if !plan.atUsersRate(entry) || slices.ContainsFunc(r.record.Entries, measured) {
			continue
		}
		r.watch(experiment.Progress{Step: describeSteps(latency.Comparisons(entries))})
		for r.solos.find(entry) == nil {
			if err := r.solo(ctx, entry); err != nil {
				return err
			}
			if err := failedOver(*r.solos[len(r.solos)-1].Solo); err != nil {
				return err
			}
		}
		entries[i].Solo = r.solos.find(entry)
		entries[i].TakesTurns = !analysis.Overloads(entries[i])
	}
	r.record.Entries = append(r.record.Entries, entries...)
	return nil
}

// finishSteps measures rounds until none of the steps needs another.
func (r *runner) finishSteps(ctx context.Context, steps []latency.Comparison) error {
	var progress experiment.Progress
	for {
		steps = slices.DeleteFunc(steps, func(c latency.Comparison) bool { return !r.testbed.plan.needsRound(r.record, c) })
		if len(steps) == 0 {
			return nil
		}
		progress.Step = cmp.Or(progress.Step, describeSteps(steps))
		for _, c := range steps {
			err := r.round(ctx, c, progress)
			if ctx.Err() != nil {
				return nil
			}
			for _, entry := range c.Entries {
				if err == nil {
					err = failedOver(entry.Rounds[len(entry.Rounds)-1])
				}
			}
			if err != nil {
				abort(c, err)
				return err
			}
		}
	}
}

// watchIdle looks for stalls without any load if Redis has stalled in most rounds of an entry. That tells a limit of
// the server from the work of another client.
func (r *runner) watchIdle(ctx context.Context, entries []latency.Entry) {
	const idleRounds = 3
	t := r.testbed
	var idle latency.ServerStalls
	for _, c := range latency.Comparisons(entries) {
		for _, e := range c.Entries {
			step := analysis.StepOf(r.record, *e)
			if step.Bottleneck != latency.BottleneckServerStalls || e.IdleStalls.WatchedNS > 0 ||
				!analysis.TooSlow(*e, step.SLOCheck) {
				continue
			}
			if idle.WatchedNS == 0 {
				_ = poll.Sleep(ctx, time.Second) // the last stall of the load may still go on
				t.probe.Take()
				if poll.Sleep(ctx, max(idleRounds*t.plan.roundLength(c), 5*time.Second)) != nil {
					return
				}
				idle = t.probe.Take()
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
func (r *runner) fits(ctx context.Context, s stepID) bool {
	t := r.testbed
	entry := t.entryFor(s)
	err := t.checkRoom(ctx, s.conditions(), t.Path(entry))
	if skipped := &r.record.SkippedJobs; entry.HeldNS > 0 && t.plan.atUsersRate(entry) {
		*skipped = slices.DeleteFunc(*skipped, func(job latency.SkippedJob) bool { return job.Path == s.name })
		if err != nil {
			*skipped = append(*skipped, t.skippedJob(t.Path(entry), s.rate, err))
		}
	} else if err != nil {
		r.record.CutShort = fmt.Sprintf("%s was not measured at %s/s: %v", s.name, units.Rate(s.rate), err)
	}
	return err == nil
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
