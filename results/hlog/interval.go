package hlog

import (
	"lockcost/results/latency"
)

// Interval holds the samples of one span of one run during one second. Times count from the start of
// the measured window.
type Interval struct {
	Round    int
	Span     latency.SpanName
	StartNS  int64
	LengthNS int64
	Samples  *Samples
}

// Pool merges the samples of the intervals that keep accepts. Use it for a
// percentile over several seconds or runs.
func Pool(intervals []Interval, keep func(Interval) bool) *Histogram {
	pooled := NewHistogram()
	for _, i := range intervals {
		if keep(i) {
			pooled.Add(i.Samples)
		}
	}
	return pooled
}
