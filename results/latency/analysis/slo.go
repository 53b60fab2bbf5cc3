package analysis

import (
	"lockcost/results"
	"lockcost/results/hlog"
	"lockcost/results/latency"
	"lockcost/results/stats"
)

// CheckSLOs checks every path of a summarized run, including skipped ones, against each SLO at the planned rate.
func CheckSLOs(r *latency.Record, slos []latency.SLO) (checks []latency.SLOCheck) {
	for _, slo := range slos {
		before := len(checks)
		for _, e := range r.Entries {
			if e.Control || !applies(slo, e) {
				continue
			}
			check := CheckSLO(e, slo)
			if e.RatePerS < r.Plan.RatePerS && check.Outcome == latency.SLOMet {
				check.Outcome, check.Doubt = latency.SLOInconclusive, latency.DoubtRate
			}
			checks = append(checks, check)
		}
		if len(r.Plan.NotRun) > 0 || len(checks) == before {
			checks = append(checks, latency.SLOCheck{SLO: slo, Outcome: latency.SLOInconclusive, Doubt: latency.DoubtNotRun})
		}
	}
	return checks
}

// applies reports whether an SLO applies to a path. A job SLO does not apply to the lock alone.
func applies(slo latency.SLO, e latency.Entry) bool { return e.Measures(spanOf(e, slo.Span)) }

// CheckSLO decides whether a path meets an SLO at the rate at which it was measured. Every command uses this rule:
//
//   - A failed operation counts as slower than any limit.
//   - The SLO is missed if the percentile is above the limit even without all delays that noise can explain. It is
//     also missed if the pool is too small for the fastest operation, because the queue then outgrows any limit.
//   - It is met if the upper end of the percentile's confidence interval is within the limit, unless that is only
//     because of the driver's own stalls, or because the round ended before a backlog had grown.
//   - Otherwise it is inconclusive.
func CheckSLO(e latency.Entry, slo latency.SLO) latency.SLOCheck {
	span := spanOf(e, slo.Span)
	c := latency.SLOCheck{SLO: slo, Path: e.Label(), Span: span, RatePerS: e.RatePerS, FailedRatio: FailedRatio(e, span)}
	c.Disturbance, _ = MainNoise(MeanNoise(e.Rounds))
	measured := sloTail(e.Usable(), span, asMeasured)
	if measured.Count() >= results.MinSamples(slo.Percentile) {
		c.ValueNS, c.Interval = measured.Pooled(slo.Percentile.Quantile()), measured.Interval(slo.Percentile.Quantile())
	}
	if c.Interval != nil {
		c.Interval.HighNS = max(c.Interval.HighNS, measured.BurstBound(slo.Percentile.Quantile()))
	}
	overloaded := overload(e, span)
	if missed(e, c, overloaded) {
		c.Outcome = latency.SLOMissed
	} else if c.Doubt = doubt(e, c, overloaded); c.Doubt == latency.NoDoubt {
		c.Outcome, c.OnlyWhenQuiet = latency.SLOMet, above(c, unfiltered(e).Usable(), asMeasured)
	} else {
		c.Outcome = latency.SLOInconclusive
	}
	return c
}

// applyBottleneck completes a verdict of a sweep. A step says nothing about its path if lockcost or its machine was the
// limit. If anything else is overloaded, the queue outgrows any SLO.
func applyBottleneck(c *latency.SLOCheck, s latency.Step) {
	switch {
	case s.Bottleneck == latency.BottleneckMachine:
		c.Outcome, c.Doubt = latency.SLOInconclusive, latency.DoubtHeadroom
	case s.Bottleneck == latency.BottleneckNoise:
		c.Outcome, c.Doubt = latency.SLOInconclusive, latency.DoubtNoise
	case s.Bottleneck.Local():
		c.Outcome, c.Doubt = latency.SLOInconclusive, latency.DoubtDriver
	case s.Bottleneck != "" && s.Overloaded:
		c.Outcome, c.Doubt = latency.SLOMissed, latency.NoDoubt
	}
}

func missed(e latency.Entry, c latency.SLOCheck, overloaded *Problem) bool {
	ownLimit := lacksHeadroom(e, c) || overloaded != nil && overloaded.Bottleneck == latency.BottleneckDriver
	return poolTooSmall(e) || !ownLimit && c.ValueNS > c.SLO.LimitNS && aboveAtBest(e, c)
}

// lacksHeadroom reports whether operations queued only because all servers share the CPUs of this machine.
func lacksHeadroom(e latency.Entry, c latency.SLOCheck) bool {
	return c.Span == latency.SpanJob && Queued(e) || c.ValueNS > c.SLO.LimitNS && mostRounds(e, sharedCPUsBusy)
}

// doubt returns what keeps an SLO that was not missed from being met.
func doubt(e latency.Entry, c latency.SLOCheck, overloaded *Problem) latency.Doubt {
	local := latency.DoubtDriver
	if noiseDecides(e, c) || overloaded != nil && overloaded.Bottleneck == latency.BottleneckNoise {
		local = latency.DoubtNoise
	}
	switch {
	case lacksHeadroom(e, c):
		return latency.DoubtHeadroom
	case c.ValueNS > c.SLO.LimitNS, overloaded != nil && overloaded.Bottleneck.Local(),
		CountOutcomes(&e).Excluded > 0 && (c.ValueNS == 0 || above(c, counted(e), withExcluded)):
		return local
	case c.ValueNS == 0:
		return latency.DoubtSamples
	case overloaded != nil && overloaded.Round.Verdict != latency.Failing:
		return latency.DoubtBacklog
	case stalledOutsideRounds(e, c):
		return latency.DoubtStall
	case c.Interval == nil:
		return latency.DoubtRounds
	case c.Interval.HighNS > c.SLO.LimitNS:
		return latency.DoubtInterval
	}
	return latency.NoDoubt
}

// stalledOutsideRounds reports whether a server had a stall that is in no percentile, but could decide a check.
func stalledOutsideRounds(e latency.Entry, c latency.SLOCheck) bool {
	if e.Series != "" { // a sweep has its probe for Redis, which treats all paths alike
		return int64(HeldUp(e)) > c.SLO.LimitNS
	}
	return max(int64(HeldUp(e)), LongestLeftOut(e)) > c.SLO.LimitNS ||
		e.Solo != nil && above(c, append(e.Usable(), *e.Solo), withoutNoise)
}

// above reports whether the percentile of a check is above its limit in one view of some rounds.
func above(c latency.SLOCheck, rounds []latency.Round, samples sampleView) bool {
	return sloTail(rounds, c.Span, samples).Pooled(c.SLO.Percentile.Quantile()) > c.SLO.LimitNS
}

// A sampleView returns the latencies with which the operations of a round count against an SLO.
type sampleView func(latency.Round, latency.SpanName) []stats.Bucket

func sloTail(rounds []latency.Round, span latency.SpanName, samples sampleView) stats.Tail {
	byRound := make([][]stats.Bucket, len(rounds))
	for i, round := range rounds {
		byRound[i] = samples(round, span)
	}
	return stats.NewTail(byRound)
}

func asMeasured(round latency.Round, span latency.SpanName) []stats.Bucket {
	observed, _ := samplesOf(round, span)
	return withFailuresAt(latency.Never, observed, round, span)
}

// withFailuresAt gives each failed operation of a round the latency ns, in place of the sample that it may have in the
// buckets. Those must be in ascending order, and are modified.
func withFailuresAt(ns int64, buckets []stats.Bucket, round latency.Round, span latency.SpanName) []stats.Bucket {
	waits, _, _ := hlog.Buckets(round, span.Failed())
	failed, _ := round.Failures(span)
	return append(without(buckets, waits), stats.Bucket{NS: ns, Count: failed})
}
