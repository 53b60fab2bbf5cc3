package analysis

import (
	"slices"

	"lockcost/results/hlog"
	"lockcost/results/latency"
	"lockcost/results/stats"
)

// Chance decides which path has its turn when Redis stalls, or whether any has. So a sweep takes the operations that a
// stall has held up out of each path, and gives every path of the comparison the same share of such operations instead.

// shareStalls sets the CommonStalls of every run.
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
	for _, p := range c.Paths {
		for i, run := range p.Runs {
			if run.ServerStalls.WatchedNS > 0 {
				p.Runs[i].CommonStalls = common[run.Round]
			}
		}
	}
}

// stallsByRound returns the stalls of each schedule of a comparison, by the number of its round.
func stallsByRound(c latency.Comparison) map[int][]latency.ServerStalls {
	byRound, listed := map[int][]latency.ServerStalls{}, map[int64]bool{}
	for _, p := range c.Paths {
		for _, run := range p.Runs {
			if start := run.StartedAt.UnixNano(); run.ServerStalls.WatchedNS > 0 && run.Aborted == "" && !listed[start] {
				byRound[run.Round], listed[start] = append(byRound[run.Round], run.ServerStalls), true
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

// samplesOf is hlog.Buckets with the CommonStalls of a run in the place of its own stalls. A corrupt histogram has no
// samples here; Summarize reports it.
func samplesOf(run latency.Run, span latency.SpanName) (observed, adjusted []stats.Bucket) {
	observed, adjusted, _ = hlog.Buckets(run, span)
	stalled, stalledAdjusted, _ := hlog.Buckets(run, span.Stalled())
	common := heldUp(run, span)
	return append(without(observed, stalled), common...), append(without(adjusted, stalledAdjusted), common...)
}

// heldUp returns the operations of a run that its CommonStalls hold up. They arrive evenly, so their delays are spread
// evenly from the whole length of a stall down to nothing.
func heldUp(run latency.Run, span latency.SpanName) (buckets []stats.Bucket) {
	const parts = 100
	samples, owed := run.Spans[span], 0.5
	for _, s := range run.CommonStalls {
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
func withoutStalls(p latency.Path) latency.Path {
	p.Runs = slices.Clone(p.Runs)
	for i := range p.Runs {
		p.Runs[i].CommonStalls = nil
	}
	return p
}

// onlyStalls is the sampleView of a path that takes no time unless Redis stalls.
func onlyStalls(run latency.Run, span latency.SpanName) []stats.Bucket {
	buckets, rest := heldUp(run, span), run.Spans[span].Count
	for _, b := range buckets {
		rest -= b.Count
	}
	return append(buckets, stats.Bucket{Count: max(rest, 0)})
}

// stallsDecide reports whether the stalls of Redis are the reason why a path has not met an SLO.
func stallsDecide(p latency.Path, c latency.SLOCheck) bool {
	if c.Outcome == latency.SLOMet || sloTail(p.Usable(), c.Span, onlyStalls).Pooled(1) <= c.SLO.LimitNS {
		return false
	}
	return above(c, p.Usable(), onlyStalls) || !above(c, withoutStalls(p).Usable(), asMeasured)
}
