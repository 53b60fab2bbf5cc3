package merge

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"lockcost/results"
	"lockcost/results/analysis"
	"lockcost/results/units"
)

// clockSkew returns the largest difference between two drivers' clocks, or nil if
// fewer than two are known.
func clockSkew(runs []results.Run) *results.Clock {
	var known []results.Clock
	for _, run := range runs {
		if run.Clock != nil {
			known = append(known, *run.Clock)
		}
	}
	if len(known) < 2 {
		return nil
	}
	byOffset := func(a, b results.Clock) int { return cmp.Compare(a.OffsetNS, b.OffsetNS) }
	earliest, latest := slices.MinFunc(known, byOffset), slices.MaxFunc(known, byOffset)
	return &results.Clock{OffsetNS: latest.OffsetNS - earliest.OffsetNS, UncertaintyNS: latest.UncertaintyNS +
		earliest.UncertaintyNS}
}

// maxSkewRatio is the largest allowed clock skew, as a fraction of the measured window. Skew makes some drivers
// start and stop before others.
const maxSkewRatio = 0.01

// classify sets the verdicts of a merged run, which are never better than any shard's.
func classify(r *results.Run, shards []results.Run, path results.Path, plan results.Plan) {
	r.Verdict, r.Reasons = verdictOf(*r, shards, path, plan, results.SpanJob)
	r.AcquireVerdict, r.AcquireReasons = verdictOf(*r, shards, path, plan, results.SpanAcquire)
}

func verdictOf(r results.Run, shards []results.Run, path results.Path, plan results.Plan,
	span results.SpanName) (results.Verdict, []string) {
	verdict, reasons := analysis.Classify(r, path, plan, span)
	if c := r.Clock; c != nil && float64(c.OffsetNS-c.UncertaintyNS) > maxSkewRatio*float64(plan.DurationNS) {
		verdict = results.Invalid
		reasons = append(reasons, fmt.Sprintf(
			"drivers started %s apart (± %s), over 1 %% of the window: synchronize their clocks",
			units.Duration(c.OffsetNS), units.Duration(c.UncertaintyNS)))
	}
	for _, v := range []results.Verdict{results.Invalid, results.Saturated, results.Failing} {
		reason := shardReason(shards, span, v)
		if reason == "" {
			continue
		}
		reasons = append(reasons, reason)
		if v == results.Invalid || verdict == results.Valid {
			verdict = v
		}
	}
	return verdict, reasons
}

// shardReason lists the shards with verdict v and quotes the reason of one, preferring a
// shard that generated no load.
func shardReason(shards []results.Run, span results.SpanName, v results.Verdict) string {
	var numbers []string
	example := -1
	for i, part := range shards {
		if verdict, _ := part.VerdictOf(span); verdict != v {
			continue
		}
		numbers = append(numbers, fmt.Sprint(i+1))
		if example < 0 || part.Offered == 0 && shards[example].Offered > 0 {
			example = i
		}
	}
	if example < 0 {
		return ""
	}
	_, reasons := shards[example].VerdictOf(span)
	return fmt.Sprintf("%s shards %s; shard %d: %s", v, strings.Join(numbers, ", "), example+1,
		strings.Join(reasons, "; "))
}
