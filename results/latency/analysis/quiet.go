package analysis

import (
	"slices"

	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/stats"
)

// The driver records each metric twice: with all operations, and with only those that were due while the machine was
// quiet. This file decides which of the two counts. The rest of the analysis sees the result through Path.Selected.

// maxDisturbedRatio is the share of a round that may be disturbed for its quiet moments to count. With more, they are
// too few to be a round of a confidence interval.
const maxDisturbedRatio = 0.75

// selectSamples sets the Selection of every run. A comparison counts only its quiet moments if they are enough for a P99
// and its confidence interval. Otherwise all its paths count as measured.
func selectSamples(c latency.Comparison) {
	calm, busy := calmRounds(c)
	filter := calm >= stats.MinRounds || calm > 0 && c.Rounds() < stats.MinRounds
	metrics := slices.DeleteFunc(slices.Clone(latency.Metrics), func(metric latency.SpanName) bool {
		return slices.ContainsFunc(c.Paths, func(p *latency.Path) bool { return !enoughQuiet(*p, metric, busy) })
	})
	for _, p := range c.Paths {
		for i := range p.Runs {
			run := &p.Runs[i]
			run.Selection = latency.Selection{}
			if filter {
				run.Selection = selection(*run, metrics, busy[run.Round])
			}
			run.FromIntended = busy[run.Round]
		}
	}
}

// selection leaves the disturbed moments out of some metrics of a run, or the whole run if its round was busy. Neither
// may hide a failure or a stall, or change their share of the run.
func selection(run latency.Run, metrics []latency.SpanName, busy bool) (s latency.Selection) {
	recorded := run.DisturbedRatio > 0 || run.Spans[latency.SpanAcquireQuiet].Count > 0
	if !recorded || run.Contention != nil { // the queue of a hot key passes a delay on for far longer than a moment
		return s
	}
	for _, metric := range metrics {
		if failed, _ := run.Failures(metric); failed == 0 && (!busy || !stalled(run, metric)) {
			s.QuietOnly = append(s.QuietOnly, metric)
		}
	}
	s.LeftOut = busy && len(s.QuietOnly) == len(latency.Metrics) && !unexplained(run)
	return s
}

// calmRounds counts the complete rounds in which every path had enough quiet moments. busy has the numbers of the rounds
// in which one did not.
func calmRounds(c latency.Comparison) (calm int, busy map[int]bool) {
	busy = map[int]bool{}
	complete := map[int]int{}
	for _, p := range c.Paths {
		for _, run := range p.Runs {
			if Busy(run.Noise) || stalledByNoise(run) {
				busy[run.Round] = true
			} else if !run.Interrupted {
				if complete[run.Round]++; complete[run.Round] == len(c.Paths) {
					calm++
				}
			}
		}
	}
	return calm, busy
}

// Busy reports whether a run had hardly a quiet moment. When others wrote to the disk is not known, so that spoils all.
func Busy(n latency.Noise) bool {
	return n.DisturbedRatio > maxDisturbedRatio || unrelated(n).WriteRate() > maxOtherWrites
}

// stalledByNoise reports whether stalls of the driver hit most operations of a run, and the disturbed moments cover at
// least half of those. Otherwise the driver has stalled itself.
func stalledByNoise(run latency.Run) bool {
	return spoiledByStalls(run) && run.Disturbance != "" &&
		2*run.DisturbedRatio*float64(run.Offered) > float64(run.Driver.Excluded)
}

// enoughQuiet reports whether leaving out the disturbed moments and the busy rounds spares the percentiles of a metric
// that the summary shows.
func enoughQuiet(p latency.Path, metric latency.SpanName, busy map[int]bool) bool {
	var all, kept int64
	for _, run := range p.Runs {
		all += run.Spans[metric].Count
		if failed, _ := run.Failures(metric); failed > 0 {
			kept += run.Spans[metric].Count
		} else if !busy[run.Round] {
			kept += run.Spans[metric.Quiet()].Count
		}
	}
	spares := func(at results.Percentile) bool {
		return kept >= results.MinSamples(at) || all < results.MinSamples(at)
	}
	return !p.Measures(metric) || spares(results.P50) && (spares(results.P99) || p.LedgerSync)
}

// RoundsLeft returns how many more rounds a comparison needs. After the planned ones, it gets up to stats.MinRounds more
// if busy rounds have left it too few for a confidence interval, unless the machine was busy in all.
func RoundsLeft(c latency.Comparison, planned int) int {
	done := c.Rounds()
	calm, _ := calmRounds(c)
	if planned < stats.MinRounds || calm == 0 || done-calm > planned {
		return max(planned-done, 0)
	}
	return max(planned-done, stats.MinRounds-calm, 0)
}

// leftOut returns how many samples of a span are missing from a path's Selected runs.
func leftOut(p latency.Path, span latency.SpanName) (n int64) {
	for _, run := range p.Runs {
		if run.LeftOut {
			n += run.Offered
		} else if run.Filtered(span) {
			n += run.Offered - run.Spans[span.Quiet()].Count
		}
	}
	return n
}

// LeftOutRatio returns the share of a summarized path's samples, from 0 to 1, that are in no percentile because the
// machine was disturbed or the driver stalled. It is that of the acquire or of the job, whichever is higher.
func LeftOutRatio(p latency.Path) (ratio float64) {
	outcomes := CountOutcomes(&p)
	for _, metric := range latency.Metrics {
		if p.Measures(metric) && p.HotKey == nil { // no wait for a hot key is left out
			ratio = max(ratio, outcomes.Ratio(max(leftOut(p, metric), outcomes.Excluded)))
		}
	}
	return ratio
}

// unfiltered returns a copy of a path in which all moments count.
func unfiltered(p latency.Path) latency.Path {
	p.Runs = slices.Clone(p.Runs)
	for i := range p.Runs {
		p.Runs[i].QuietOnly, p.Runs[i].LeftOut = nil, false
	}
	return p
}
