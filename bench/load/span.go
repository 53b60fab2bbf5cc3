package load

import (
	"cmp"
	"time"

	"lockcost/results"
	"lockcost/results/hlog"
	"lockcost/results/latency"
)

// span collects one kind of duration, such as the latency of the acquire. It holds the current interval's
// samples and the histograms of the whole run. Each sample is stored twice: as observed, and adjusted by
// subtracting the driver stalls that it overlapped.
type span struct {
	name              latency.SpanName
	samples, adjusted []int64
	all, allAdjusted  *hlog.Histogram
	timedOut          time.Duration // the shortest latency of an operation that timed out; 0 if none did
}

// add records a latency. The driver was stalled for the given part of it.
func (s *span) add(latency, stalled time.Duration) {
	s.samples = append(s.samples, int64(latency))
	s.adjusted = append(s.adjusted, int64(max(latency-stalled, 0)))
}

// addFailure records how long an operation waited in vain. If it was cut off, that is only a lower bound.
func (s *span) addFailure(latency time.Duration, lowerBound bool) {
	s.add(latency, 0)
	if lowerBound {
		s.timedOut = min(latency, cmp.Or(s.timedOut, latency))
	}
}

func (s *span) record() results.Span {
	span := hlog.Record(s.name, s.all, s.allAdjusted)
	span.TimedOutNS = int64(s.timedOut)
	return span
}
