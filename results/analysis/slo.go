package analysis

import (
	"fmt"
	"slices"
	"strings"

	"lockcost/results"
	"lockcost/results/units"
)

// SLOOutcome is the result of checking a run against an SLO. Higher values are worse.
type SLOOutcome int

// The outcomes of an SLO check.
const (
	SLOMet     SLOOutcome = iota
	SLOUnknown            // the run does not show whether the SLO is met
	SLOMissed
)

// SLOCheck is the outcome for one path on one network.
type SLOCheck struct {
	Outcome SLOOutcome
	Detail  string // the path and the evidence
}

const missedWhileDisturbed = "it was missed only in rounds in which this machine was disturbed"

// CheckSLO checks every path of a summarized run, including skipped ones, against an SLO
// at the planned rate. A saturated or failing path misses every SLO, however fast its
// successful operations were.
func CheckSLO(r *results.Record, slo results.SLO) (checks []SLOCheck) {
	for _, p := range r.Paths {
		if p.Control || !Applies(slo, p) {
			continue
		}
		outcome, detail := checkPathSLO(p, slo)
		if outcome == SLOMissed && missedByNoise(p, slo) {
			outcome, detail = SLOUnknown, missedWhileDisturbed
		}
		if p.RatePerS < r.Plan.RatePerS && outcome == SLOMet {
			outcome = SLOUnknown
			detail = fmt.Sprintf("it was measured at %s/s, not at %s/s",
				units.Rate(p.RatePerS), units.Rate(r.Plan.RatePerS))
		}
		checks = append(checks, SLOCheck{outcome, p.Label() + ": " + detail})
	}
	for _, reason := range r.Plan.NotRun {
		checks = append(checks, SLOCheck{SLOUnknown, "skipped " + reason})
	}
	if checks == nil {
		return []SLOCheck{{SLOUnknown, "no path was measured"}}
	}
	return checks
}

// missedByNoise reports whether a path that misses an SLO does so only because the machine was disturbed.
func missedByNoise(p results.Path, slo results.SLO) bool {
	span := spanOf(p, slo.Span)
	if overload(p, span) != "" {
		return overloadedByNoise(p, span)
	}
	// Noise delays some operations, but not every one.
	fastEnough := func(run results.Run) bool { return run.Spans[span].MinNS <= slo.LimitNS }
	if !p.Disturbed() || !slices.ContainsFunc(p.Usable(), fastEnough) {
		return false
	}
	outcome, _ := checkPathSLO(undisturbed(p), slo)
	return outcome != SLOMissed
}

func checkPathSLO(p results.Path, slo results.SLO) (SLOOutcome, string) {
	span := spanOf(p, slo.Span)
	latency := p.Summary[span][slo.Percentile]
	name := strings.TrimPrefix(string(span), "key_")
	measured := fmt.Sprintf("%s %s was %s", name, slo.Percentile.Title(), units.Duration(latency.ValueNS))
	complete := p.Summary[span.Intended()][slo.Percentile]
	failed, timedOut := errorRatios(p, span)
	switch {
	case overload(p, span) != "":
		return SLOMissed, overload(p, span)
	case failed+timedOut > MaxErrorRatio:
		return SLOMissed, units.Percent(failed+timedOut) + " of the operations failed or timed out"
	case span == results.SpanJob && Queued(p) != "":
		return SLOUnknown, Queued(p)
	case latency.Samples == 0:
		return SLOUnknown, fmt.Sprintf("a %s needs %d samples", slo.Percentile.Title(), results.MinSamples(slo.Percentile))
	case latency.LowNS > slo.LimitNS:
		return SLOMissed, measured
	case latency.ValueNS > slo.LimitNS:
		return SLOUnknown, fmt.Sprintf("%s, or %s without driver stalls", measured, units.Duration(latency.LowNS))
	case p.Disturbed() && latency.WithDiscardedNS > slo.LimitNS:
		return SLOUnknown, missedWhileDisturbed
	case latency.LowerBound:
		return SLOUnknown, measured + " or more"
	case CountOutcomes(&p).Excluded > 0 && complete.ValueNS > slo.LimitNS:
		return SLOUnknown, fmt.Sprintf("%s, but %s with the samples that followed driver stalls",
			measured, units.Duration(complete.ValueNS))
	case Problem(p, span) != "":
		return SLOUnknown, Problem(p, span)
	}
	return SLOMet, measured
}
