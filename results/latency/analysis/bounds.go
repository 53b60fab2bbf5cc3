package analysis

import (
	"math"

	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/stats"
)

// bounds is the range that contains a percentile of one run.
type bounds struct {
	low, high  float64
	lowerBound bool // the true value may be higher than high
}

func (w bounds) middle() float64 { return (w.low + w.high) / 2 }

// limit returns the highest value that the percentile can have, which is +Inf if only a lower bound is known.
func (w bounds) limit() float64 {
	if w.lowerBound {
		return math.Inf(1)
	}
	return w.high
}

// valueOf returns the bounds of a round's percentile. The upper bound is the measured value, and the lower bound is
// the value without driver stalls. ok is false if there are too few samples.
func valueOf(r latency.Round, name latency.SpanName, p results.Percentile) (value bounds, ok bool) {
	span := r.Spans[name]
	high, ok := span.At(p)
	low, stalled := span.AdjustedNS[p]
	if !stalled {
		low = high
	}
	lowerBound := span.TimedOutNS > 0 && high >= span.TimedOutNS || fellBehind(r, name)
	return bounds{float64(low), float64(high), lowerBound}, ok
}

// fellBehind reports whether a longer run would have measured higher values, because
// a backlog grew.
func fellBehind(r latency.Round, span latency.SpanName) bool {
	verdict, _ := r.VerdictOf(span)
	return verdict == latency.Saturated
}

// medianOfRounds returns the median of the rounds' own percentiles, or 0 if no round has one.
func medianOfRounds(rounds []latency.Round, span latency.SpanName, p results.Percentile) int64 {
	var values []float64
	for _, round := range rounds {
		if value, ok := valueOf(round, span, p); ok {
			values = append(values, value.middle())
		}
	}
	if len(values) == 0 {
		return 0
	}
	return stats.Nearest(stats.Median(values))
}
