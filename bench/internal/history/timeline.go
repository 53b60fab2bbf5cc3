package history

import (
	"maps"
	"slices"
	"time"

	"lockcost/results"
	"lockcost/results/hlog"
)

// sliceNS is the length of a slice of the timeline.
const sliceNS = int64(100 * time.Millisecond)

// bucket collects the data of one slice.
type bucket struct {
	results.Bucket
	latencies []int64 // of granted acquisitions, in nanoseconds
}

// Timeline returns how acquisitions ended in each 100 ms before and after the
// fault. It adds up all trials, aligned at their faults: a slice begins exactly
// at the fault. The slices go from the earliest start of a trial to the latest
// end, without gaps. Slice.Trials is how many trials were running during the
// slice or a part of it.
//
// An acquisition counts in the slice in which it returned. Its response is the
// same as in Phases. Percentiles are those of all trials' samples together, or
// nil if there are too few.
//
// Trials without a fault are left out, because they cannot be aligned. So are
// acquisitions that returned after the end of their trial.
func Timeline(trials []History) []results.Bucket {
	buckets := map[int64]*bucket{} // by number; slot 0 begins at the fault
	for _, t := range trials {
		if t.FaultNS < 0 || t.EndNS <= 0 {
			continue
		}
		for n := t.bucket(0); n <= t.bucket(t.EndNS-1); n++ {
			if buckets[n] == nil {
				buckets[n] = &bucket{Bucket: results.Bucket{AtNS: n * sliceNS}}
			}
			buckets[n].Trials++
		}
		for i := range t.Ops {
			if at := t.Ops[i].Acquire.ReturnedNS; at >= 0 && at < t.EndNS {
				buckets[t.bucket(at)].add(&t.Ops[i])
			}
		}
	}
	// One histogram serves all slices, because each takes more memory than the
	// samples of many slices.
	latency := hlog.NewHistogram()
	var timeline []results.Bucket
	for _, n := range slices.Sorted(maps.Keys(buckets)) {
		latency.Reset()
		for _, ns := range buckets[n].latencies {
			latency.Record(ns)
		}
		span, slice := latency.Span(), buckets[n].Bucket
		slice.P50NS, slice.P99NS = span.P50NS, span.P99NS
		timeline = append(timeline, slice)
	}
	return timeline
}

// bucket returns the number of the slot that contains this moment of the trial.
func (t *History) bucket(ns int64) int64 {
	since := ns - t.FaultNS
	if since < 0 {
		since -= sliceNS - 1 // rounds down, as everywhere else
	}
	return since / sliceNS
}

func (s *bucket) add(o *Op) {
	switch o.Acquire.Result {
	case Granted:
		s.Granted++
		s.latencies = append(s.latencies, o.latency())
	case Held:
		s.Held++
	default:
		s.Failed++
	}
}
