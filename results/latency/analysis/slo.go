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
		for _, p := range r.Paths {
			if p.Control || !applies(slo, p) {
				continue
			}
			check := CheckSLO(p, slo)
			if p.RatePerS < r.Plan.RatePerS && check.Outcome == latency.SLOMet {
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
func applies(slo latency.SLO, p latency.Path) bool { return p.Measures(spanOf(p, slo.Span)) }

// CheckSLO decides whether a path meets an SLO at the rate at which it was measured. Every command uses this rule:
//
//   - A failed operation counts as slower than any limit.
//   - The SLO is missed if the percentile is above the limit even without all delays that noise can explain. It is
//     also missed if the pool is too small for the fastest operation, because the queue then outgrows any limit.
//   - It is met if the upper end of the percentile's confidence interval is within the limit, unless that is only
//     because of the driver's own stalls, or because the run ended before a backlog had grown.
//   - Otherwise it is inconclusive.
func CheckSLO(p latency.Path, slo latency.SLO) latency.SLOCheck {
	span := spanOf(p, slo.Span)
	c := latency.SLOCheck{SLO: slo, Path: p.Label(), Span: span, RatePerS: p.RatePerS, FailedRatio: FailedRatio(p, span)}
	c.Disturbance, _ = MainNoise(MeanNoise(p.Runs))
	measured := sloTail(p.Usable(), span, asMeasured)
	if measured.Count() >= results.MinSamples(slo.Percentile) {
		c.ValueNS, c.Interval = measured.Pooled(slo.Percentile.Quantile()), measured.Interval(slo.Percentile.Quantile())
	}
	if c.Interval != nil {
		c.Interval.HighNS = max(c.Interval.HighNS, measured.BurstBound(slo.Percentile.Quantile()))
	}
	overloaded := overload(p, span)
	if missed(p, c, overloaded) {
		c.Outcome = latency.SLOMissed
	} else if c.Doubt = doubt(p, c, overloaded); c.Doubt == latency.NoDoubt {
		c.Outcome, c.OnlyWhenQuiet = latency.SLOMet, above(c, unfiltered(p).Usable(), asMeasured)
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

func missed(p latency.Path, c latency.SLOCheck, overloaded *Problem) bool {
	ownLimit := lacksHeadroom(p, c) || overloaded != nil && overloaded.Bottleneck == latency.BottleneckDriver
	return poolTooSmall(p) || !ownLimit && c.ValueNS > c.SLO.LimitNS && aboveAtBest(p, c)
}

// lacksHeadroom reports whether operations queued only because all servers share the CPUs of this machine.
func lacksHeadroom(p latency.Path, c latency.SLOCheck) bool {
	return c.Span == latency.SpanJob && Queued(p) || c.ValueNS > c.SLO.LimitNS && mostRounds(p, sharedCPUsBusy)
}

// doubt returns what keeps an SLO that was not missed from being met.
func doubt(p latency.Path, c latency.SLOCheck, overloaded *Problem) latency.Doubt {
	local := latency.DoubtDriver
	if noiseDecides(p, c) || overloaded != nil && overloaded.Bottleneck == latency.BottleneckNoise {
		local = latency.DoubtNoise
	}
	switch {
	case lacksHeadroom(p, c):
		return latency.DoubtHeadroom
	case c.ValueNS > c.SLO.LimitNS, overloaded != nil && overloaded.Bottleneck.Local(),
		CountOutcomes(&p).Excluded > 0 && (c.ValueNS == 0 || above(c, counted(p), withExcluded)):
		return local
	case c.ValueNS == 0:
		return latency.DoubtSamples
	case overloaded != nil && overloaded.Run.Verdict != latency.Failing:
		return latency.DoubtBacklog
	case stalledOutsideRounds(p, c):
		return latency.DoubtStall
	case c.Interval == nil:
		return latency.DoubtRounds
	case c.Interval.HighNS > c.SLO.LimitNS:
		return latency.DoubtInterval
	}
	return latency.NoDoubt
}

// stalledOutsideRounds reports whether a server had a stall that is in no percentile, but could decide a check.
func stalledOutsideRounds(p latency.Path, c latency.SLOCheck) bool {
	return max(int64(HeldUp(p)), LongestLeftOut(p)) > c.SLO.LimitNS ||
		p.Solo != nil && p.Series == "" && above(c, append(p.Usable(), *p.Solo), withoutNoise)
}

// above reports whether the percentile of a check is above its limit in one view of some runs.
func above(c latency.SLOCheck, runs []latency.Run, samples sampleView) bool {
	return sloTail(runs, c.Span, samples).Pooled(c.SLO.Percentile.Quantile()) > c.SLO.LimitNS
}

// A sampleView returns the latencies with which the operations of a run count against an SLO.
type sampleView func(latency.Run, latency.SpanName) []stats.Bucket

func sloTail(runs []latency.Run, span latency.SpanName, samples sampleView) stats.Tail {
	rounds := make([][]stats.Bucket, len(runs))
	for i, run := range runs {
		rounds[i] = samples(run, span)
	}
	return stats.NewTail(rounds)
}

func asMeasured(run latency.Run, span latency.SpanName) []stats.Bucket {
	observed, _ := samplesOf(run, span)
	return withFailuresAt(latency.Never, observed, run, span)
}

// withFailuresAt gives each failed operation of a run the latency ns, in place of the sample that it may have in the
// buckets. Those must be in ascending order, and are modified.
func withFailuresAt(ns int64, buckets []stats.Bucket, run latency.Run, span latency.SpanName) []stats.Bucket {
	waits, _, _ := hlog.Buckets(run, span.Failed())
	failed, _ := run.Failures(span)
	return append(without(buckets, waits), stats.Bucket{NS: ns, Count: failed})
}
