package plots

import (
	"math"
	"slices"

	"lockcost/plots/internal/chart"
	"lockcost/results"
	"lockcost/results/hlog"
)

// logSummary is the part of a path's interval log that the figures need.
type logSummary struct {
	curves map[results.SpanName][]chart.Point // X is the quantile, Y is nanoseconds
	p99    []chart.Point                      // X is seconds since the first run, Y the acquire P99
	failed []chart.Point                      // Y is the number of failed operations; nil if none failed
	logged int64                              // number of jobs in the log
}

var plottedSpans = []results.SpanName{results.SpanAcquire, results.SpanJob, results.SpanFailed}

// summarizeLog reduces the intervals of the given runs to plot data.
func summarizeLog(intervals []hlog.Interval, runs []results.Run) logSummary {
	offsets := map[int]int64{}
	for _, run := range runs {
		offsets[run.Round] = int64(run.StartedAt.Sub(runs[0].StartedAt))
	}
	intervals = slices.DeleteFunc(slices.Clone(intervals), func(i hlog.Interval) bool {
		_, usable := offsets[i.Round]
		return !usable
	})
	for i := range intervals {
		intervals[i].StartNS += offsets[intervals[i].Round]
	}

	c := logSummary{curves: map[results.SpanName][]chart.Point{}}
	for _, span := range []results.SpanName{results.SpanAcquire, results.SpanJob} {
		pooled := hlog.Pool(intervals, func(i hlog.Interval) bool { return i.Span == span })
		if span == results.SpanJob {
			c.logged = pooled.Count()
		}
		if pooled.Count() > 0 {
			c.curves[span] = curveOf(pooled)
		}
	}

	c.p99 = p99OverTime(intervals)
	c.failed = failedOverTime(intervals)
	return c
}

// p99OverTime merges consecutive intervals until they have enough samples for a P99.
func p99OverTime(intervals []hlog.Interval) (points []chart.Point) {
	merged := hlog.NewHistogram()
	var fromNS int64
	for _, i := range intervals {
		if i.Span != results.SpanAcquire {
			continue
		}
		if merged.Count() == 0 {
			fromNS = i.StartNS
		}
		merged.Add(i.Samples)
		if ns, ok := merged.At(results.P99); ok {
			points = append(points, chart.Point{X: float64(fromNS+i.StartNS+i.LengthNS) / 2e9, Y: float64(ns)})
			merged.Reset()
		}
	}
	return points
}

// failedOverTime returns the cumulative number of failed operations.
func failedOverTime(intervals []hlog.Interval) (points []chart.Point) {
	failed := hlog.NewHistogram()
	for _, i := range intervals {
		if i.Span == results.SpanFailed {
			points = append(points, chart.Point{X: float64(i.StartNS) / 1e9, Y: float64(failed.Count())})
			failed.Add(i.Samples)
			points = append(points, chart.Point{X: float64(i.StartNS+i.LengthNS) / 1e9, Y: float64(failed.Count())})
		}
	}
	return points
}

// curveOf reads quantiles from a distribution, up to the highest one that has
// enough samples. The steps are equally long on an axis of nines.
func curveOf(h *hlog.Histogram) (curve []chart.Point) {
	const perNine = 60
	end := highestQuantile(h.Count())
	for n := 0.0; n < chart.Nines(end); n += 1.0 / perNine {
		q := chart.Quantile(n)
		curve = append(curve, chart.Point{X: q, Y: float64(h.Quantile(q))})
	}
	return append(curve, chart.Point{X: end, Y: float64(h.Quantile(end))})
}

// highestQuantile returns the highest quantile for which n samples give an upper
// bound at 95 %, two-sided. The probability that all n samples are below the true
// quantile q is qⁿ, which must be at most 2.5 %. This is the rule of
// results.MinSamples, but for any quantile.
func highestQuantile(n int64) float64 { return math.Pow(results.TailProbability, 1/float64(n)) }
