package analysis

import "lockcost/results"

// bounds is the range that contains a percentile of one run.
type bounds struct {
	low, high  float64
	lowerBound bool // censored: the true value may be higher
}

func (w bounds) middle() float64 { return (w.low + w.high) / 2 }

// exact marks values as known exactly: low and high are the same.
func exact(values []float64, lowerBound bool) (all []bounds) {
	for _, v := range values {
		all = append(all, bounds{v, v, lowerBound})
	}
	return all
}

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

// valuesOf returns the percentile's value in each run that has it.
func valuesOf(runs []results.Run, span results.SpanName, p results.Percentile) []bounds {
	var values []bounds
	for _, run := range runs {
		if value, ok := valueOf(run, span, p); ok {
			values = append(values, value)
		}
	}
	return values
}

// boundedMedian returns the median of values that are known within bounds. The
// interval goes from the low end for the low bounds to the high end for the high
// bounds. lowerBound is true if at least half of the values are lower bounds.
func boundedMedian(values []bounds) (m median, lowerBound bool) {
	var low, middle, high []float64
	censored := 0
	for _, v := range values {
		low, middle, high = append(low, v.low), append(middle, v.middle()), append(high, v.high)
		if v.lowerBound {
			censored++
		}
	}
	m = medianOf(middle)
	m.low, m.high = medianOf(low).low, medianOf(high).high
	return m, 2*censored >= len(values)
}
