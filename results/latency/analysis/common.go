package analysis

import (
	"slices"
	"time"

	"lockcost/results/hlog"
	"lockcost/results/latency"
	"lockcost/results/stats"
)

// Chance decides which path has its turn when Redis stalls, or whether any has. So a sweep takes the operations that a
// stall has held up out of each path, and gives every path of the comparison the same share of such operations instead.

// shareStalls sets the CommonStalls of every round.
func shareStalls(c latency.Comparison) {
	byRound := stallsByRound(c)
	total := sumStalls(byRound)
	meanNS := float64(total.WatchedNS*int64(total.Primaries)) / float64(len(byRound))
	common := map[int][]latency.CommonStall{}
	for number, schedules := range byRound {
		for _, seen := range schedules {
			// Further operations arrive while Redis catches up. A backlog that outlasts its stall stays with its path.
			withBacklog := 1 / (1 - min(seen.CatchUpRatio, 0.5))
			for _, ns := range seen.LengthsNS {
				stall := latency.CommonStall{LengthNS: ns, Ratio: withBacklog * float64(ns) / meanNS}
				common[number] = append(common[number], stall)
			}
		}
	}
	for _, e := range c.Entries {
		for i, round := range e.Rounds {
			if round.ServerStalls.WatchedNS > 0 {
				e.Rounds[i].CommonStalls = common[round.Number]
			}
		}
	}
}

// stallsByRound returns the stalls of each schedule of a comparison, by the number of its round.
func stallsByRound(c latency.Comparison) map[int][]latency.ServerStalls {
	byRound, listed := map[int][]latency.ServerStalls{}, map[int64]bool{}
	for _, e := range c.Entries {
		for _, round := range e.Rounds {
			if start := round.StartedAt.UnixNano(); round.ServerStalls.WatchedNS > 0 && round.Aborted == "" && !listed[start] {
				byRound[round.Number], listed[start] = append(byRound[round.Number], round.ServerStalls), true
			}
		}
	}
	return byRound
}

func sumStalls(byRound map[int][]latency.ServerStalls) (total latency.ServerStalls) {
	for _, schedules := range byRound {
		for _, seen := range schedules {
			total.WatchedNS, total.Primaries = total.WatchedNS+seen.WatchedNS, seen.Primaries
			total.LengthsNS = append(total.LengthsNS, seen.LengthsNS...)
		}
	}
	slices.Sort(total.LengthsNS)
	return total
}

// samplesOf is hlog.Buckets with the CommonStalls of a round in the place of its own stalls. A corrupt histogram has no
// samples here; Summarize reports it.
func samplesOf(round latency.Round, span latency.SpanName) (observed, adjusted []stats.Bucket) {
	observed, adjusted, _ = hlog.Buckets(round, span)
	stalled, stalledAdjusted, _ := hlog.Buckets(round, span.Stalled())
	common := heldUp(round, span)
	return append(without(observed, stalled), common...), append(without(adjusted, stalledAdjusted), common...)
}

// heldUp returns the operations of a round that its CommonStalls hold up. They arrive evenly, so their delays are
// spread evenly from the whole length of a stall down to nothing.
func heldUp(round latency.Round, span latency.SpanName) (buckets []stats.Bucket) {
	const parts = 100
	samples, owed := round.Spans[span], 0.5
	for _, s := range round.CommonStalls {
		// A stall also catches the operations that have begun before it, such as a job at its release.
		ratio := s.Ratio * (1 + float64(min(samples.MinNS, s.LengthNS))/float64(s.LengthNS))
		for i := range int64(parts) {
			if owed += ratio * float64(samples.Count) / parts; owed >= 1 {
				buckets = append(buckets, stats.Bucket{NS: samples.MinNS + s.LengthNS*(parts-i)/parts, Count: int64(owed)})
				owed -= float64(int64(owed))
			}
		}
	}
	return buckets
}

// without takes some samples out of the buckets, which it modifies. Both must be in ascending order.
func without(buckets, samples []stats.Bucket) []stats.Bucket {
	var due int64 // counted from the intended start, a sample can be in a later bucket
	for i := range buckets {
		for ; len(samples) > 0 && samples[0].NS <= buckets[i].NS; samples = samples[1:] {
			due += samples[0].Count
		}
		removed := min(due, buckets[i].Count)
		buckets[i].Count, due = buckets[i].Count-removed, due-removed
	}
	return buckets
}

// withoutStalls returns a copy of a path as it would be on a Redis that never stalls.
func withoutStalls(e latency.Entry) latency.Entry {
	e.Rounds = slices.Clone(e.Rounds)
	for i := range e.Rounds {
		e.Rounds[i].CommonStalls = nil
	}
	return e
}

// onlyStalls is the sampleView of a path that takes no time unless Redis stalls.
func onlyStalls(round latency.Round, span latency.SpanName) []stats.Bucket {
	buckets, rest := heldUp(round, span), round.Spans[span].Count
	for _, b := range buckets {
		rest -= b.Count
	}
	return append(buckets, stats.Bucket{Count: max(rest, 0)})
}

// stallsDecide reports whether the stalls of Redis are the reason why a path has not met an SLO.
func stallsDecide(e latency.Entry, c latency.SLOCheck) bool {
	if c.Outcome == latency.SLOMet || sloTail(e.Usable(), c.Span, onlyStalls).Pooled(1) <= c.SLO.LimitNS {
		return false
	}
	return above(c, e.Usable(), onlyStalls) || !above(c, withoutStalls(e).Usable(), asMeasured)
}

// briefStallsDecide reports whether a path has missed an SLO because of stalls so brief that the probe sees only some
// of them. It then sees some in most rounds, and the path has no longer spikes.
func briefStallsDecide(e latency.Entry, c latency.SLOCheck) bool {
	const alwaysSeen = 12 * time.Millisecond
	return c.Outcome == latency.SLOMissed && mostRounds(e, func(r latency.Round) bool { return r.CommonStalls != nil }) &&
		causeOfMiss(e, c, true) == latency.BottleneckStalls &&
		c.ValueNS < int64(alwaysSeen)
}
