// Package analysis derives results from records: verdicts, pooled percentiles, costs,
// capacity limits and the safety matrix.
package analysis

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"lockcost/results"
	"lockcost/results/hlog"
)

// Summarize computes Summary and Cost of every path from its usable runs. It is
// idempotent. It returns an error if a stored histogram is corrupt.
func Summarize(paths []results.Path) error {
	for _, c := range results.Comparisons(paths) {
		base := c.Baseline()
		for _, p := range c.Paths {
			var err error
			if p.Summary, err = pool(*p); err != nil {
				return fmt.Errorf("%s: %w", p.Label(), err)
			}
			p.Cost, p.HotKey = nil, hotKeyOf(*p)
			if base != nil && p != base && !p.Control {
				p.Cost = costs(p, base)
			}
		}
	}
	return nil
}

// pool reads the percentiles from the merged histograms of the runs. A median of the
// runs' percentiles would hide every stall that hits fewer than half of them.
func pool(path results.Path) (map[results.SpanName]map[results.Percentile]results.Latency, error) {
	runs := path.Usable()
	summary := map[results.SpanName]map[results.Percentile]results.Latency{}
	for _, span := range results.PooledSpans {
		if mostlyFailed(runs, span) {
			continue
		}
		observed, adjusted, err := hlog.MergeRuns(runs, span)
		if err != nil {
			return nil, err
		}
		withDiscarded := hlog.NewHistogram()
		if len(path.Discarded) > 0 {
			if withDiscarded, _, err = hlog.MergeRuns(slices.Concat(runs, path.Discarded), span); err != nil {
				return nil, err
			}
		}
		latencies := map[results.Percentile]results.Latency{}
		for _, p := range results.Percentiles {
			ns, ok := observed.At(p)
			if !ok {
				continue
			}
			all, _ := withDiscarded.At(p)
			latencies[p] = results.Latency{
				ValueNS: ns, LowNS: min(ns, adjusted.Quantile(p.Quantile())), WithDiscardedNS: all,
				Samples: observed.Count(), LowerBound: censored(runs, span, ns), TypicalNS: Typical(runs, span, p),
			}
		}
		if len(latencies) > 0 {
			summary[span] = latencies
		}
	}
	return summary, nil
}

// mostlyFailed reports whether more than half of the operations have no sample in a span because they failed or were
// not replicated. The rest are then the lucky ones, and their latency is not the path's.
func mostlyFailed(runs []results.Run, span results.SpanName) bool {
	var missing, completed int64
	for _, run := range runs {
		failed, timedOut := run.FailedIn(span) // timeouts do have a sample
		missing += failed - timedOut + run.Unreplicated
		completed += run.Completed
	}
	return 2*missing > completed
}

// censored reports whether a pooled percentile of ns is only a lower bound.
func censored(runs []results.Run, span results.SpanName, ns int64) bool {
	behind := 0
	for _, run := range runs {
		if timeout := run.Spans[span].TimedOutNS; timeout > 0 && ns >= timeout {
			return true
		}
		if fellBehind(run, span) {
			behind++
		}
	}
	return 2*behind >= len(runs)
}

func costs(p, base *results.Path) map[results.SpanName]map[results.Percentile]results.Cost {
	all := map[results.SpanName]map[results.Percentile]results.Cost{}
	for _, span := range results.Metrics {
		if !p.Measures(span) || !base.Measures(span) || mostlyFailed(p.Usable(), span) || mostlyFailed(base.Usable(), span) {
			continue
		}
		if span == results.SpanJob && Queued(*p)+Queued(*base) != "" {
			continue
		}
		all[span] = map[results.Percentile]results.Cost{}
		for _, at := range results.Percentiles {
			if at != results.P50 && p.Disturbed() { // the tail is the machine's
				continue
			}
			if c, ok := cost(p.Usable(), base.Usable(), span, at); ok {
				all[span][at] = c
			}
		}
	}
	return all
}

// cost computes how much a percentile of runs exceeds that of base, by comparing the complete runs of the same
// round. ok is false if no round has both, or if the result depends on a value that is only a lower bound.
func cost(runs, base []results.Run, span results.SpanName, at results.Percentile) (c results.Cost, ok bool) {
	baseline := map[int]bounds{}
	for _, run := range base {
		if value, ok := valueOf(run, span, at); ok && !run.Interrupted {
			baseline[run.Round] = value
		}
	}
	var lows, highs []float64
	for _, run := range runs {
		a, ok := valueOf(run, span, at)
		if b, paired := baseline[run.Round]; ok && paired && !run.Interrupted {
			lows, highs = append(lows, a.low-b.limit()), append(highs, a.limit()-b.low)
		}
	}
	if len(lows) == 0 {
		return c, false
	}
	low, lowMargin := trimmedMean(lows)
	high, highMargin := trimmedMean(highs)
	if math.IsInf(low, 0) || math.IsInf(high, 0) {
		return c, false
	}
	c = results.Cost{Rounds: len(lows), DiffNS: round((low + high) / 2)}
	if c.Rounds >= results.MinRounds {
		c.MarginNS = new(round((high-low)/2 + max(lowMargin, highMargin)))
	}
	return c, true
}

// CheapestRemedies returns the path with the cheapest job at P50, followed by those whose confidence
// intervals overlap its own. It does not rank variants of the baseline, and does not compare a lock
// client, whose latency includes IPC, with a built-in lock. It returns nil unless there are at least
// two paths to rank, and all of them have an interval and a trustworthy result.
func CheapestRemedies(c results.Comparison) []*results.Path {
	cost := func(p *results.Path) results.Cost { return p.Cost[results.SpanJob][results.P50] }
	base := c.Baseline()
	var ranked []*results.Path
	for _, p := range c.Subjects() {
		switch {
		case Problem(*p, results.SpanJob) != "", base.Kind == results.KindGuarded: // the baseline may be the cheapest
			return nil
		case p.Path == base.Path && p.Options["guard"] == base.Options["guard"], p.IsClient() != base.IsClient():
		case cost(p).MarginNS == nil:
			return nil
		default:
			ranked = append(ranked, p)
		}
	}
	if len(ranked) < 2 {
		return nil
	}
	slices.SortStableFunc(ranked, func(a, b *results.Path) int { return cmp.Compare(cost(a).DiffNS, cost(b).DiffNS) })
	_, limit, _ := cost(ranked[0]).Interval()
	return slices.DeleteFunc(ranked, func(p *results.Path) bool {
		low, _, _ := cost(p).Interval()
		return low > limit
	})
}

func round(x float64) int64 { return int64(math.Round(x)) }
