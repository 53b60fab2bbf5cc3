package analysis

import "lockcost/results"

// bounds is the range that contains a percentile of one run.
type bounds struct {
	low, high  float64
	lowerBound bool // censored: the true value may be higher
}

func (w bounds) middle() float64 { return (w.low + w.high) / 2 }

// valueOf returns the bounds of a run's percentile, which differ after a driver stall.
// ok is false if there are too few samples.
func valueOf(r results.Run, name results.SpanName, p results.Percentile) (value bounds, ok bool) {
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
// a backlog grew. If only the ledger fell behind, the times of the lock are still
// exact.
func fellBehind(r results.Run, name results.SpanName) bool {
	if r.Verdict != results.Saturated {
		return false
	}
	job := name == results.SpanJob || name == results.SpanJobIntended
	return job || r.Expired > 0 || float64(r.Driver.Queued) > (1-minAchievedRatio)*float64(r.Offered)
}

// typical returns the median of the runs' own percentiles, or 0 if no run has one.
func typical(runs []results.Run, span results.SpanName, p results.Percentile) int64 {
	var values []float64
	for _, run := range runs {
		if value, ok := valueOf(run, span, p); ok {
			values = append(values, value.middle())
		}
	}
	if len(values) == 0 {
		return 0
	}
	return round(Median(values))
}
