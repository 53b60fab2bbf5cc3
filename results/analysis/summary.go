// Package analysis derives results from records: verdicts, pooled percentiles, costs,
// capacity limits and the safety matrix.
package analysis

import (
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
		if err := SummarizeComparison(c); err != nil {
			return err
		}
	}
	return nil
}

// SummarizeComparison is Summarize for the paths of one comparison.
func SummarizeComparison(c results.Comparison) (err error) {
	for _, p := range c.Paths {
		if p.Summary, err = pool(*p); err != nil {
			return fmt.Errorf("%s: %w", p.Label(), err)
		}
		p.Cost, p.HotKey = nil, hotKeyOf(*p)
	}
	for _, p := range c.Subjects() {
		if p == c.Baseline() {
			continue
		}
		if p.Cost, err = costs(p, c.Baseline()); err != nil {
			return fmt.Errorf("%s: %w", p.Label(), err)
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
		if err := addIntervals(latencies, runs, span); err != nil {
			return nil, err
		}
		if len(latencies) > 0 {
			summary[span] = latencies
		}
	}
	return summary, nil
}

// addIntervals gives the percentiles in the tail of a metric their confidence intervals.
func addIntervals(latencies map[results.Percentile]results.Latency, runs []results.Run, span results.SpanName) error {
	if len(runs) < results.MinRounds || !slices.Contains(results.Metrics, span) {
		return nil
	}
	observed, _, err := tailsOf(runs, span)
	if err != nil {
		return err
	}
	for at, l := range latencies {
		if at.InTail() {
			l.Interval = observed.interval(at).Including(l.ValueNS).Including(l.LowNS)
			latencies[at] = l
		}
	}
	return nil
}

// mostlyFailed reports whether more than half of the operations have no sample in a span because they ended at once
// with an error. The rest are then the lucky ones, and their latency is not the path's.
func mostlyFailed(runs []results.Run, span results.SpanName) bool {
	metric := results.SpanJob
	if span.InAcquire() {
		metric = results.SpanAcquire
	}
	var missing, completed int64
	for _, run := range runs {
		failed, _ := run.Failures(metric)
		missing += failed - run.Held - run.Spans[metric.Failed()].Count
		completed += run.Completed
	}
	return 2*missing > completed
}

// censored reports whether a pooled percentile of ns is only a lower bound.
func censored(runs []results.Run, span results.SpanName, ns int64) bool {
	behind := 0
	for _, run := range runs {
		// A histogram may round a value down by a thousandth.
		if timeout := run.Spans[span].TimedOutNS; timeout > 0 && ns >= timeout-timeout/1000 {
			return true
		}
		if fellBehind(run, span) {
			behind++
		}
	}
	return 2*behind >= len(runs)
}

func round(x float64) int64 { return int64(math.Round(x)) }
