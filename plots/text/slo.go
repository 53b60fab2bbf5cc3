package text

import (
	"fmt"
	"slices"
	"strings"

	"lockcost/results"
	"lockcost/results/units"
)

// sloNotes returns the verdicts on the SLOs of a record, the worst first.
func sloNotes(r *results.Record) []string {
	return slices.Concat(SLOVerdicts(r, results.SLOMissed), SLOVerdicts(r, results.SLOInconclusive),
		SLOVerdicts(r, results.SLOMet))
}

// SLOVerdicts returns a paragraph for each SLO that has the outcome for any path of a record, and for each doubt.
func SLOVerdicts(r *results.Record, outcome results.SLOOutcome) (verdicts []string) {
	checks := slices.DeleteFunc(slices.Clone(r.SLOChecks), func(c results.SLOCheck) bool { return c.Outcome != outcome })
	for len(checks) > 0 {
		first := checks[0]
		var paths []string
		checks = slices.DeleteFunc(checks, func(c results.SLOCheck) bool {
			alike := c.SLO == first.SLO && c.Doubt == first.Doubt
			if alike && c.Doubt != results.DoubtNotRun {
				paths = append(paths, checkedPath(r, c))
			}
			return alike
		})
		preposition := "by"
		if outcome == results.SLOInconclusive {
			preposition = "for"
		}
		verdict := JoinNonEmpty(" ", "The SLO", first.SLO.String(), "is", string(outcome), clause(preposition, paths)) + "."
		verdicts = append(verdicts, JoinNonEmpty(" ", verdict, whatDecides(first)))
	}
	return verdicts
}

// checkedPath names the path of a check, with the evidence unless it has met the SLO.
func checkedPath(r *results.Record, c results.SLOCheck) string {
	name := c.Path
	if len(r.Plan.Networks) <= 1 && !r.Plan.LedgerSync {
		name, _, _ = strings.Cut(name, "@")
	}
	if len(r.Plan.Utilizations) > 1 {
		name += " at " + units.Rate(c.RatePerS) + "/s"
	}
	if c.Outcome == results.SLOMet {
		return name
	}
	return name + " (" + sloEvidence(c) + ")"
}

// sloEvidence gives the percentile that a check has compared with its limit.
func sloEvidence(c results.SLOCheck) string {
	failed := units.Percent(c.FailedRatio) + " failed"
	value := fmt.Sprintf("%s %s ms", c.SLO.Percentile.Title(), units.Millis(c.ValueNS, 3))
	if c.FailedRatio > 0 {
		value += " if the " + units.Percent(c.FailedRatio) + " that failed count as the slowest"
	}
	switch {
	case c.Outcome == results.SLOMissed && c.ValueNS <= c.SLO.LimitNS:
		return "its queue grows without a limit"
	case c.ValueNS == 0:
		return "too few samples"
	case c.ValueNS == results.Never:
		return failed
	case c.Doubt != results.DoubtInterval:
		return value
	case c.Interval.HighNS == results.Never:
		return value + "; more may fail"
	}
	return value + ", up to " + units.MillisUp(c.Interval.HighNS)
}

// whatDecides says why a check is inconclusive, and what would decide it. It returns "" for any other check.
func whatDecides(c results.SLOCheck) string {
	switch c.Doubt {
	case results.DoubtNotRun:
		return "Not every path was measured; list those that can be in --paths."
	case results.DoubtSamples:
		return fmt.Sprintf("It takes %s samples to decide; raise --duration.",
			units.Int(results.MinSamples(c.SLO.Percentile)))
	case results.DoubtRounds:
		return fmt.Sprintf("Fewer than %d rounds were valid; more --rounds or an idle machine would decide.",
			results.MinRounds)
	case results.DoubtInterval:
		return "The limit is within the confidence interval, which four times the --rounds would about halve."
	case results.DoubtNoise:
		return "Other work on this machine can explain the slow operations; a run without it would decide."
	case results.DoubtDriver:
		return "The load generator itself can explain the slow operations; a run with more CPU time for it would decide."
	case results.DoubtBacklog:
		return "A queue had formed, and may grow; a longer --duration would decide."
	case results.DoubtStall:
		return "A server stalled outside the measured rounds; a longer --duration would show how often it does."
	case results.DoubtHeadroom:
		return "Jobs queued because the servers share this machine; a run on your own servers would decide."
	case results.DoubtRate:
		return fmt.Sprintf("It is met at %s/s; a run on servers that sustain the whole --rate would decide.",
			units.Rate(c.RatePerS))
	}
	return ""
}
