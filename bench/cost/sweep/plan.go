// Package sweep finds the limit of each path: the highest rate, and the longest lag of the replica, at which it meets
// an SLO. A ladder is the series of steps that one path climbs towards one of those limits.
//
// Start reading at Plan.Run. The pure functions in ladder.go decide which step comes next and how many rounds it gets,
// and package rounds measures and saves them.
package sweep

import (
	"cmp"
	"slices"
	"time"

	"lockcost/bench/cost/internal/rounds"
	"lockcost/bench/cost/testbed"
	"lockcost/bench/internal/experiment"
	"lockcost/bench/load"
	"lockcost/env"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/results/stats"
	"lockcost/workloads"
)

// DefaultMaxRate is the default of Plan.MaxRate on the servers that lockcost starts, per second.
const DefaultMaxRate = 64_000

// DefaultSLO is the SLO of a sweep or a review unless the user names another.
var DefaultSLO = latency.SLO{Span: latency.SpanAcquire, Percentile: results.P99, LimitNS: int64(5 * time.Millisecond)}

// Plan describes a sweep. Use NewPlan to create one.
type Plan struct {
	testbed.Plan

	SLOs []latency.SLO
	// Each path is measured at Rates, and at higher ones up to MaxRate until it misses an SLO. All are per second.
	Rates   []float64
	MaxRate float64
	// NagleHold, if not 0, replaces Hold for the locks alone in the slow state of the replica.
	NagleHold time.Duration
}

// NewPlan returns a sweep that begins with the given rates, of which there must be at least one.
func NewPlan(base testbed.Plan, slos []latency.SLO, rates []float64) Plan {
	rates = slices.Compact(slices.Sorted(slices.Values(rates)))
	base.Rate, base.NoPing = rates[0], true // ping says nothing about a limit
	return Plan{Plan: base, SLOs: slos, Rates: rates}
}

// testbedPlan returns the testbed's part of the plan, with the payments of a sweep.
func (p Plan) testbedPlan() testbed.Plan {
	p.HoldUnder = p.hold
	return p.Plan
}

// hold returns how long a call to the provider takes. The steps with the locks alone leave that out if none of them
// does anything meanwhile, so that they can take short turns.
func (p Plan) hold(c latency.Conditions) time.Duration {
	matters := func(path workloads.Path) bool {
		return path.OwnsConnections() || path.Renews() || p.CauseOfLoss(path) != ""
	}
	switch {
	case c.ReplicaNagle && c.Effect == latency.EffectNone:
		return p.nagleHold()
	case c.Effect == latency.EffectNone && !slices.ContainsFunc(p.Paths, matters):
		return 0
	}
	return p.Hold
}

// nagleHold returns how long a job pays in the slow state of the replica. That matters there, because an early release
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

// Spec returns the servers that the sweep needs. They include a proxy to delay the replica, if a path depends on that.
func (p Plan) Spec() env.Spec {
	spec := p.Plan.Spec()
	spec.Delays = spec.Delays || p.MayWait()
	return spec
}

// maxRate returns the highest rate that a sweep tries, per second. The user's servers have other clients, so unless the
// user asks for more, they get only enough to show that the user's rates leave room.
func (p Plan) maxRate(stack *env.Stack) float64 {
	switch {
	case p.MaxRate > 0:
		return p.MaxRate
	case stack.Owned:
		return max(DefaultMaxRate, slices.Max(p.Rates))
	}
	return min(2*slices.Max(p.Rates), load.MaxRate)
}

// withOwnPools returns the paths of a sweep, in which each that blocks a shared connection is followed by the way out:
// the same path on a pool of its own. It adds none that the user has listed.
func (p Plan) withOwnPools() (paths []workloads.Path) {
	rate := slices.Max(p.Rates) / float64(max(p.Instances, 1))
	release := p.Networks()[0].RTT(results.ClientRTT)
	size := min(analysis.PoolForWait(rate, p.WaitTimeout, release, p.SLOs), workloads.MaxPool)
	for _, path := range p.Paths {
		paths = append(paths, path)
		if path.BlocksConnection(p.Settings()) && p.onOwnPool(path, slices.Concat(p.Paths, paths)) == "" {
			paths = append(paths, path.WithPool(p.Settings(), size))
		}
	}
	return paths
}

// onOwnPool returns the label of a path that differs from a given one only in having a pool, or "".
func (p Plan) onOwnPool(path workloads.Path, among []workloads.Path) string {
	for _, other := range among {
		if !other.SharesConnection(p.Settings()) && other.SameButForConnections(path) {
			return other.Label()
		}
	}
	return ""
}

// Check validates the plan. Its errors name command-line flags.
func (p Plan) Check() error {
	if err := cmp.Or(p.CheckSettings(), p.checkSweep()); err != nil {
		return err
	}
	return p.testbedPlan().CheckLoad()
}

// checkSweep checks the rates and the SLOs.
func (p Plan) checkSweep() error {
	const longestStep = 2 * time.Minute
	peak := slices.Max(p.Rates)
	steps := 10 + 2*len(p.Rates) // about as many as the ladders of a path have
	err := cmp.Or(
		p.CheckSize(steps*len(p.Paths)),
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
			experiment.ErrorIf(slo.LimitNS >= int64(p.OpTimeout+p.AcquireTimeout+p.ProviderCalls(p.Paths...)*p.Hold),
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
	// The tail of the second state can come from as few as two stalls a second.
	if entry.Series == latency.SeriesNagle && slices.Contains(p.Rates, entry.RatePerS) {
		duration *= 2
	}
	planned, _ := p.stepRounds(entry)
	for _, slo := range p.SLOs {
		if seconds := float64(samplesFor(slo)) / entry.RatePerS / float64(planned); entry.Series != latency.SeriesWork {
			duration = max(duration, time.Duration(seconds*float64(time.Second)).Round(time.Millisecond))
		}
	}
	return duration
}

// soloDuration returns the measured time of a solo round. That is the only one to measure the CPU time of a path that
// takes turns.
func (p Plan) soloDuration() time.Duration {
	return max(rounds.SoloDuration(p.Plan), min(2*p.Duration, time.Second))
}

// announcement says what load the user's servers will get, and for how long if no path reaches its limit.
func (p Plan) announcement(stack *env.Stack, paths []workloads.Path) string {
	p.Paths = paths
	var total time.Duration
	rates, maxRate := slices.Clone(p.Rates), p.maxRate(stack)
	for top := slices.Max(rates); top < maxRate; rates = append(rates, top) {
		top = min(2*top, maxRate)
	}
	ladders := map[latency.Effect]time.Duration{}
	for i, path := range p.Paths {
		if slices.IndexFunc(p.Paths, path.SameLock) == i {
			ladders[latency.EffectNone]++
		}
		if p.Ledger {
			ladders[latency.EffectCharge]++
		}
	}
	for _, rate := range rates {
		for effect, n := range ladders {
			c := latency.Conditions{RatePerS: rate, Effect: effect}
			round := p.stepDuration(latency.Comparison{Entries: []*latency.Entry{{Conditions: c}}})
			overhead := p.testbedPlan().Overhead(c)
			total += n * (p.soloDuration() + time.Duration(p.Rounds)*round + time.Duration(p.Rounds+1)*overhead)
		}
	}
	all := rounds.Load{
		LowRate: p.Rate, HighRate: maxRate, Length: total, Caveat: ", or longer if a verdict takes more rounds",
	}
	return all.WithPreparation(p.Plan, stack).String()
}
