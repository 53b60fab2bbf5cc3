package analysis

import (
	"lockcost/results/hlog"
	"lockcost/results/latency"
	"lockcost/results/stats"
)

// This file has the views of a round's samples against which an SLO is checked.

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
	return withFailures(asObserved(round, span), round, span)
}

// asObserved counts a failed operation with the time that it took. A corrupt histogram has no samples here, and
// Summarize reports it.
func asObserved(round latency.Round, span latency.SpanName) []stats.Bucket {
	observed, _, _ := hlog.Buckets(round, span)
	return observed
}

// withExcluded also has the operations that followed a driver stall, and times all from their intended start.
func withExcluded(round latency.Round, span latency.SpanName) []stats.Bucket {
	if round.Filtered(span) && round.Driver.Excluded == 0 {
		return asMeasured(round, span)
	}
	round.QuietOnly = nil
	return withFailures(asObserved(round, span.Intended()), round, span)
}

// withoutDriverStalls shortens each operation by the time for which the driver was stalled during it.
func withoutDriverStalls(round latency.Round, span latency.SpanName) []stats.Bucket {
	_, adjusted, _ := hlog.Buckets(round, span)
	return withFailures(adjusted, round, span)
}

// withFailures gives each failed operation among the picked ones of a round the latency Never, in place of the sample
// that it may have in the buckets.
func withFailures(buckets []stats.Bucket, round latency.Round, span latency.SpanName) []stats.Bucket {
	waits := asObserved(round, span.Failed())
	if round.Filtered(span) {
		subtract(waits, asObserved(round, span.FailedDisturbed()))
	}
	subtract(buckets, waits)
	return append(buckets, stats.Bucket{NS: latency.Never, Count: round.PickedFailures(span)})
}

// subtract removes some samples from buckets. Both must be in ascending order.
func subtract(buckets, samples []stats.Bucket) {
	var due int64 // counted from the intended start, a sample can be in a later bucket
	for i := range buckets {
		for ; len(samples) > 0 && samples[0].NS <= buckets[i].NS; samples = samples[1:] {
			due += samples[0].Count
		}
		removed := min(due, buckets[i].Count)
		buckets[i].Count, due = buckets[i].Count-removed, due-removed
	}
}
