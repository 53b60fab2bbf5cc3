// Package sweep finds the rate up to which each path meets an SLO, for the lock alone and for the whole job.
//
// The search uses short runs, called probes, to find a rate that meets the SLO and a slightly higher one that
// does not. It then confirms both rates with long runs, whose results overrule those of the probes. The next
// rate to try depends only on the saved results, so an interrupted sweep can be resumed.
package sweep

import (
	"cmp"
	"slices"
	"time"

	"lockcost/bench/cost"
	"lockcost/bench/internal/experiment"
	"lockcost/bench/load"
	"lockcost/results"
	"lockcost/workloads"
)

// Plan describes a sweep. The embedded cost.Plan supplies the paths, the networks and the other settings of
// each run.
type Plan struct {
	cost.Plan
	// StartRate and MaxRate are the first and the highest rate to try, per second.
	StartRate, MaxRate float64
	// ConfirmDuration is the length of a run that confirms a rate; a probe takes a third of it. Both are
	// longer if the SLOs' percentiles need more samples.
	ConfirmDuration time.Duration
	ConfirmRounds   int // number of long runs that confirm the passing rate, and the failing one
}

// DefaultPlan returns the defaults of `lockcost sweep`. The caller adds paths and SLOs.
func DefaultPlan() Plan {
	p := Plan{Plan: cost.DefaultPlan(), StartRate: 500, MaxRate: 64000}
	p.ConfirmDuration, p.ConfirmRounds = 3*time.Second, results.MinRounds
	p.Warmup = 300 * time.Millisecond
	return p
}

// Check validates the plan. Its errors name command-line flags.
func (p Plan) Check() error {
	isControl := func(path workloads.Path) bool { return path.Control }
	err := cmp.Or(
		experiment.ErrorIf(!(p.StartRate >= 1 && p.StartRate <= load.MaxRate),
			"--start-rate %v: must be from 1 to %d per second", p.StartRate, load.MaxRate),
		experiment.ErrorIf(!(p.MaxRate >= p.StartRate && p.MaxRate <= load.MaxRate),
			"--max-rate %v: must be from --start-rate %v to %d per second",
			p.MaxRate, p.StartRate, load.MaxRate),
		experiment.ErrorIf(p.ConfirmDuration < minDuration || p.ConfirmDuration > 5*time.Minute,
			"--duration %v: must be from 500ms to 5m", p.ConfirmDuration),
		experiment.ErrorIf(p.ConfirmRounds < results.MinRounds,
			"--rounds %d: an SLO needs at least %d for a confidence interval", p.ConfirmRounds, results.MinRounds),
		experiment.ErrorIf(slices.ContainsFunc(p.Paths, isControl),
			"--paths: the controls null and ping take no lock, so they have no capacity limit"),
	)
	for i, slo := range p.SLOs {
		err = cmp.Or(err,
			experiment.ErrorIf(slices.Contains(p.SLOs[:i], slo), "--slo: %s is listed twice", slo),
			experiment.ErrorIf(slo.Span == results.SpanJob && !p.Ledger,
				"--slo %s: requires a ledger", slo),
			experiment.ErrorIf(float64(results.MinSamples(slo.Percentile)) > p.StartRate*maxDuration.Seconds(),
				"--slo %s: a run of %v has too few samples for it: raise --start-rate", slo, maxDuration),
			experiment.ErrorIf(slo.LimitNS >= int64(p.OpTimeout), "--slo %s: must be below --op-timeout %v", slo, p.OpTimeout),
		)
	}
	first := p.Plan
	if err == nil {
		first.Rate = p.StartRate
		first.Duration = p.runDuration(p.StartRate, false)
	}
	return cmp.Or(err, first.Check())
}

// minRate is the lowest rate that a sweep goes down to, per second.
const minRate = 10

const minDuration = 500 * time.Millisecond

// maxDuration limits how far a run is lengthened to collect samples. At very low rates, a high percentile would
// need a longer run, but is not worth the wait.
const maxDuration = 2 * time.Minute

// sampleFactor is how many times the minimum number of samples for a percentile a run should collect.
const sampleFactor = 2

// runDuration returns the measured time of a probe or of a long run at a rate.
func (p Plan) runDuration(rate float64, long bool) time.Duration {
	length := p.ConfirmDuration
	if !long {
		length = max(p.ConfirmDuration/3, minDuration)
	}
	for _, slo := range p.SLOs {
		need := time.Duration(sampleFactor * float64(results.MinSamples(slo.Percentile)) / rate * float64(time.Second))
		length = max(length, min(need, maxDuration))
	}
	return length
}

// search returns the plan in the form that is stored.
func (p Plan) search() results.Search {
	return results.Search{
		SLOs: append([]results.SLO{}, p.SLOs...), StartPerS: p.StartRate, MinPerS: min(minRate, p.StartRate),
		MaxPerS: p.MaxRate, DurationNS: int64(p.ConfirmDuration), Rounds: p.ConfirmRounds,
	}
}
