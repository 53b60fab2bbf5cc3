package hlog

import (
	hdrhistogram "github.com/HdrHistogram/hdrhistogram-go"

	"lockcost/results"
)

// Interval has one span of one run during a second. Times count
// from the start of the measured window.
type Interval struct {
	Round    int
	Span     results.SpanName
	StartNS  int64
	LengthNS int64
	Samples  *Samples
}

// Samples are the samples of an interval. They need a few kilobytes, where a
// Histogram needs 270, but it takes longer to add a sample.
type Samples struct {
	packed *hdrhistogram.PackedHistogram
	maxNS  int64 // exact
}

// SamplesOf records latencies in nanoseconds, dropping those out of range.
func SamplesOf(ns ...int64) *Samples {
	s := &Samples{packed: hdrhistogram.NewPacked(histogramLowestNS, histogramHighestNS, histogramDigits)}
	for _, v := range ns {
		if s.packed.RecordValue(v) == nil {
			s.maxNS = max(s.maxNS, v)
		}
	}
	return s
}

// Merge adds the samples of o.
func (s *Samples) Merge(o *Samples) {
	s.packed.Merge(o.packed)
	s.maxNS = max(s.maxNS, o.maxNS)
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
