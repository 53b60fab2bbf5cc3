package load

import (
	"cmp"
	"slices"
	"time"

	"lockcost/results"
	"lockcost/results/hlog"
)

// span holds the current interval's samples and the cumulative histograms. Each sample is
// stored as observed, and adjusted for the driver stalls that it overlapped.
type span struct {
	name              results.SpanName
	samples, adjusted []int64
	all, allAdjusted  *hlog.Histogram
	timedOut          time.Duration // the shortest latency of an operation that timed out; 0 if none did
	fastest           time.Duration // of the operations passed to trackStall
	stalls            []results.Stall
}

// add records a latency and how much of it the driver was stalled.
func (s *span) add(latency, stalled time.Duration) {
	s.samples = append(s.samples, int64(latency))
	s.adjusted = append(s.adjusted, int64(max(latency-stalled, 0)))
}

// addTimeout records an operation that would have taken at least this long.
func (s *span) addTimeout(latency time.Duration) {
	s.add(latency, 0)
	s.timedOut = min(latency, cmp.Or(s.timedOut, latency))
}

// minStall is by how much an operation must exceed twice the fastest one to be a
// candidate for a stall. The analysis decides later which candidates are stalls.
const minStall = 500 * time.Microsecond

// trackStall keeps the slowest operation of each burst of slow ones, and of those the
// results.MaxStalls slowest.
func (s *span) trackStall(start, latency, stalled time.Duration) {
	s.fastest = min(latency, cmp.Or(s.fastest, latency))
	if latency-stalled < 2*s.fastest+minStall {
		return
	}
	stall := results.Stall{StartNS: int64(start), LatencyNS: int64(latency - stalled)}
	for _, other := range s.stalls {
		if other.Overlaps(stall) && other.LatencyNS >= stall.LatencyNS {
			return
		}
	}
	s.stalls = append(slices.DeleteFunc(s.stalls, stall.Overlaps), stall)
	slices.SortFunc(s.stalls, func(a, b results.Stall) int { return cmp.Compare(b.LatencyNS, a.LatencyNS) })
	s.stalls = s.stalls[:min(len(s.stalls), results.MaxStalls)]
}

func (s *span) record() results.Span {
	span := hlog.Record(s.name, s.all, s.allAdjusted)
	span.TimedOutNS = int64(s.timedOut)
	span.Stalls = s.stalls
	return span
}
