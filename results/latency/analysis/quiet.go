package analysis

import (
	"slices"
	"time"

	"lockcost/results"
	"lockcost/results/hlog"
	"lockcost/results/latency"
	"lockcost/results/stats"
)

// The driver records each metric twice: with all operations, and with only those that were due while the machine was
// quiet. This file decides which of the two counts. The rest of the analysis sees the result through Entry.Selected.

// maxDisturbedRatio is the share of a round that may be disturbed for its quiet moments to count. With more, they are
// too few to be a round of a confidence interval.
const maxDisturbedRatio = 0.75

// selectSamples sets the Selection of every round. A comparison counts only its quiet moments if they are enough for a
// P99 and its confidence interval. Otherwise all its paths count as measured.
func selectSamples(c latency.Comparison) {
	calm, busy := calmRounds(c)
	filter := calm >= stats.MinRounds || calm > 0 && c.Rounds() < stats.MinRounds
	metrics := slices.DeleteFunc(slices.Clone(latency.Metrics), func(metric latency.SpanName) bool {
		return slices.ContainsFunc(c.Entries, func(e *latency.Entry) bool { return !enoughQuiet(*e, metric, busy) })
	})
	byRound := map[int][]*latency.Round{}
	for _, e := range c.Entries {
		for i, round := range e.Rounds {
			byRound[round.Number] = append(byRound[round.Number], &e.Rounds[i])
		}
	}
	if !filter {
		metrics = nil
	}
	for number, rounds := range byRound {
		s := selection(rounds, metrics, busy[number])
		for _, round := range rounds {
			round.Selection = s
		}
	}
}

// selection leaves the disturbed moments out of some metrics of a round, for all paths alike. It leaves out a busy
// round whole, except for a metric in which that would hide a failure or a stall.
func selection(rounds []*latency.Round, metrics []latency.SpanName, busy bool) latency.Selection {
	some := func(is func(latency.Round) bool) bool {
		return slices.ContainsFunc(rounds, func(round *latency.Round) bool { return is(*round) })
	}
	recorded := func(round latency.Round) bool {
		return round.DisturbedRatio > 0 || round.Spans[latency.SpanAcquireQuiet].Count > 0
	}
	if !some(recorded) || rounds[0].Contention != nil { // a hot key's queue passes a delay on for far longer than a moment
		return latency.Selection{}
	}
	if !busy {
		return latency.Selection{QuietOnly: metrics}
	}
	metrics = slices.DeleteFunc(slices.Clone(metrics), func(metric latency.SpanName) bool {
		return some(func(round latency.Round) bool {
			failed, _ := round.Failures(metric)
			return failed > 0 || stalled(round, metric)
		})
	})
	switch {
	case len(metrics) == len(latency.Metrics) && !some(unexplained):
		return latency.Selection{LeftOut: true, FromIntended: true}
	case some(func(round latency.Round) bool { return untimed(round.Noise) }):
		metrics = nil
	}
	return latency.Selection{QuietOnly: metrics, FromIntended: true}
}

// calmRounds counts the complete rounds in which every path had enough quiet moments. busy has the numbers of the
// rounds in which one did not.
func calmRounds(c latency.Comparison) (calm int, busy map[int]bool) {
	busy = map[int]bool{}
	for _, e := range c.Entries {
		for _, round := range e.Rounds {
			if Busy(round.Noise) || stalledByNoise(round) {
				busy[round.Number] = true
			}
		}
	}
	return completeRounds(c, busy), busy
}

// completeRounds counts the rounds that every path has completed, without those that have certain numbers.
func completeRounds(c latency.Comparison, without map[int]bool) (n int) {
	paths := map[int]int{}
	for _, e := range c.Entries {
		for _, round := range e.Rounds {
			if !round.Interrupted && !without[round.Number] {
				if paths[round.Number]++; paths[round.Number] == len(c.Entries) {
					n++
				}
			}
		}
	}
	return n
}

// Busy reports whether hardly a moment of a round is known to have been quiet.
func Busy(n latency.Noise) bool { return n.DisturbedRatio > maxDisturbedRatio || untimed(n) }

// untimed reports whether there was much noise of which only the total is known. That is so for writes to the disk, and
// for steal on a CPU that was not watched.
func untimed(n latency.Noise) bool {
	const tail = 0.01 // the share of the time that decides a P99
	n = unrelated(n)
	return n.WriteRate() > maxOtherWrites || n.StealRatio > n.DisturbedRatio+tail
}

// stalledByNoise reports whether stalls of the driver hit most operations of a round, and the disturbed moments cover
// at least half of those. Otherwise the driver has stalled itself.
func stalledByNoise(round latency.Round) bool {
	return spoiledByStalls(round) && round.Disturbance != "" &&
		2*round.DisturbedRatio*float64(round.Offered) > float64(round.Driver.Excluded)
}

// enoughQuiet reports whether leaving out the disturbed moments and the busy rounds spares the percentiles of a metric
// that the summary shows.
func enoughQuiet(e latency.Entry, metric latency.SpanName, busy map[int]bool) bool {
	var all, kept int64
	for _, round := range e.Rounds {
		all += round.Spans[metric].Count
		if !busy[round.Number] {
			kept += round.Spans[metric.Quiet()].Count
		}
	}
	spares := func(at results.Percentile) bool {
		return kept >= results.MinSamples(at) || all < results.MinSamples(at)
	}
	return !e.Measures(metric) || spares(results.P50) && (spares(results.P99) || e.LedgerSync)
}

// RoundsLeft returns how many more rounds a comparison needs. After the planned ones, it gets up to stats.MinRounds
// more if busy or invalid rounds have left it too few for a confidence interval, unless that was so of all.
func RoundsLeft(c latency.Comparison, planned int) int {
	_, spoiled := calmRounds(c)
	invalid := map[int]bool{}
	for _, e := range c.Entries {
		for _, round := range e.Rounds {
			if round.Verdict == latency.Invalid {
				invalid[round.Number], spoiled[round.Number] = true, true
			}
		}
	}
	done := c.Rounds()
	left := max(planned-done, 0)
	for _, without := range []map[int]bool{spoiled, invalid} { // if the machine stays busy, the busy rounds count
		if good := completeRounds(c, without); planned >= stats.MinRounds && good > 0 && done-good <= planned {
			left = max(left, stats.MinRounds-good)
		}
	}
	return left
}

// leftOut returns how many samples of a span are missing from a path's Selected rounds.
func leftOut(e latency.Entry, span latency.SpanName) (n int64) {
	for _, round := range e.Rounds {
		if offered := round.CountsOf(span).Offered; round.LeftOut {
			n += offered
		} else if round.Filtered(span) {
			failed, _ := round.Failures(span)
			n += offered - failed - (round.Spans[span.Quiet()].Count - round.Spans[span.Failed()].Count)
		}
	}
	return n
}

// LeftOutRatio returns the share of a summarized path's samples, from 0 to 1, that are in no percentile because the
// machine was disturbed or the driver stalled. It is the highest of the given Metrics that the path measures.
func LeftOutRatio(e latency.Entry, metrics ...latency.SpanName) (ratio float64) {
	outcomes := CountOutcomes(&e)
	for _, metric := range metrics {
		if e.Measures(metric) && e.HotKey == nil { // no wait for a hot key is left out
			_, offered := Failures(e, metric)
			ratio = max(ratio, float64(leftOut(e, metric))/float64(max(offered, 1)), outcomes.Ratio(outcomes.Excluded))
		}
	}
	return ratio
}

// LongestLeftOut returns the latency of the slowest acquire in a round that was left out, if that was too far above
// the median to pass over in silence. Otherwise it returns 0.
func LongestLeftOut(e latency.Entry) (ns int64) {
	const long = 100 * time.Millisecond
	for _, round := range e.Rounds {
		span := round.Spans[latency.SpanAcquire]
		if median, ok := span.At(results.P50); ok && round.LeftOut && span.MaxNS-median >= int64(long) {
			ns = max(ns, span.MaxNS)
		}
	}
	return ns
}

// unfiltered returns a copy of a path in which all moments count.
func unfiltered(e latency.Entry) latency.Entry {
	e.Rounds = slices.Clone(e.Rounds)
	for i := range e.Rounds {
		e.Rounds[i].QuietOnly, e.Rounds[i].LeftOut = nil, false
	}
	return e
}

// unfilteredHistogram returns all samples of a metric. It is empty unless some are missing from the Selected rounds.
func unfilteredHistogram(e latency.Entry, span latency.SpanName) (*hlog.Histogram, error) {
	if !slices.Contains(latency.Metrics, span) || leftOut(e, span) <= 0 {
		return hlog.NewHistogram(), nil
	}
	all, _, err := hlog.MergeRounds(unfiltered(e).Usable(), span)
	return all, err
}
