package hlog

import (
	"time"

	hdrhistogram "github.com/HdrHistogram/hdrhistogram-go"

	"lockcost/results"
)

// Interval has one span of one run during a second, or during a step of a long run
// (see StepOf). Times count from the start of the measured window.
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

// maxSteps is the time resolution of a figure.
const maxSteps = 300

// stepLengths are lengths that are easy to read on a clock.
var stepLengths = []time.Duration{
	time.Second, 2 * time.Second, 5 * time.Second, 10 * time.Second, 15 * time.Second, 30 * time.Second,
	time.Minute, 2 * time.Minute, 5 * time.Minute, 10 * time.Minute, 15 * time.Minute, 30 * time.Minute, time.Hour,
}

// StepOf returns the length of the steps that a run with this window is shown in.
// It is a second for up to five minutes. Longer runs have longer steps, so that
// there are at most 300.
func StepOf(window time.Duration) time.Duration {
	for _, step := range stepLengths {
		if window <= maxSteps*step {
			return step
		}
	}
	last := stepLengths[len(stepLengths)-1]
	return last * ((window + maxSteps*last - 1) / (maxSteps * last))
}
