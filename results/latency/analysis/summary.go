// Package analysis derives the results of a run or a sweep from its record:
//
//   - quiet.go leaves out the disturbed moments, and noise.go says what the noise that remains can explain.
//   - verdict.go decides whether a round has kept up.
//   - summary.go computes the percentiles, such as the P99 (Summarize), and cost.go their differences.
//   - slo.go decides an SLO (CheckSLO), and overload.go names the cause of an overload.
//   - ladder.go and capacity.go find the limits of a sweep, in which common.go gives all paths the same stalls.
package analysis

import (
	"fmt"
	"slices"

	"lockcost/results"
	"lockcost/results/hlog"
	"lockcost/results/latency"
	"lockcost/results/stats"
)

// Summarize computes Summary and Cost of every path from its usable runs. It is
// idempotent. It returns an error if a stored histogram is corrupt.
func Summarize(paths []latency.Path) error {
	for _, c := range latency.Comparisons(paths) {
		if err := SummarizeComparison(c); err != nil {
			return err
		}
	}
	return nil
}

// SummarizeComparison is Summarize for the paths of one comparison.
func SummarizeComparison(c latency.Comparison) (err error) {
	selectSamples(c)
	shareStalls(c)
	for _, p := range c.Paths {
		if p.Summary, err = percentilesOf(*p); err != nil {
			return fmt.Errorf("%s: %w", p.Label(), err)
		}
		p.Cost, p.HotKey = nil, hotKeyOf(*p)
	}
	for _, p := range c.Subjects() {
		if p == c.Baseline() || p.Series != "" {
			continue
		}
		if p.Cost, err = costs(p, c.Baseline()); err != nil {
			return fmt.Errorf("%s: %w", p.Label(), err)
		}
	}
	return nil
}

// percentilesOf reads the percentiles from the merged histograms of the runs. A median of the
// runs' percentiles would hide every stall that hits fewer than half of them.
func percentilesOf(path latency.Path) (map[latency.SpanName]map[results.Percentile]latency.Latency, error) {
	runs := path.Usable()
	summary := map[latency.SpanName]map[results.Percentile]latency.Latency{}
	for _, span := range latency.PooledSpans {
		if mostlyFailed(runs, span) {
			continue
		}
		observed, adjusted, err := hlog.MergeRuns(runs, span)
		if err != nil {
			return nil, err
		}
		everything, err := unfilteredHistogram(path, span)
		if err != nil {
			return nil, err
		}
		latencies := map[results.Percentile]latency.Latency{}
		for _, p := range results.Percentiles {
			ns, ok := observed.At(p)
			if !ok {
				continue
			}
			all, _ := everything.At(p)
			latencies[p] = latency.Latency{
				ValueNS: ns, LowNS: min(ns, adjusted.Quantile(p.Quantile())), UnfilteredNS: all,
				Samples: observed.Count(), LowerBound: censored(runs, span, ns), TypicalNS: medianOfRounds(runs, span, p),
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
func addIntervals(latencies map[results.Percentile]latency.Latency, runs []latency.Run, span latency.SpanName) error {
	if len(runs) < stats.MinRounds || !slices.Contains(latency.Metrics, span) {
		return nil
	}
	observed, _, err := tailsOf(runs, span)
	if err != nil {
		return err
	}
	for at, l := range latencies {
		if at.InTail() {
			l.Interval = observed.Interval(at.Quantile()).Including(l.ValueNS).Including(l.LowNS)
			latencies[at] = l
		}
	}
	return nil
}

// mostlyFailed reports whether more than half of the operations have no sample in a span because they ended at once
// with an error. The rest are then the lucky ones, and their latency is not the path's.
func mostlyFailed(runs []latency.Run, span latency.SpanName) bool {
	metric := latency.SpanJob
	if span.InAcquire() {
		metric = latency.SpanAcquire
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
func censored(runs []latency.Run, span latency.SpanName, ns int64) bool {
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

// tailsOf returns the samples of a span as they were observed, and with the stalls of the driver subtracted. Those
// are the most and the least that they can have been.
func tailsOf(runs []latency.Run, span latency.SpanName) (observed, adjusted stats.Tail, err error) {
	all, short := make([][]stats.Bucket, len(runs)), make([][]stats.Bucket, len(runs))
	for i, run := range runs {
		if all[i], short[i], err = hlog.Buckets(run, span); err != nil {
			return stats.Tail{}, stats.Tail{}, err
		}
	}
	return stats.NewTail(all), stats.NewTail(short), nil
}
