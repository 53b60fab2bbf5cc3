package history

import (
	"maps"
	"slices"
	"time"

	"lockcost/results"
)

// BucketWidth is the usual width of a timeline's buckets.
const BucketWidth = 100 * time.Millisecond

// Timeline counts the results of acquisitions in buckets of a given width, summed over all trials
// and aligned at their faults. The buckets are contiguous, from the earliest start to the
// latest end. Bucket.Trials is how many trials overlap the bucket.
//
// An acquisition counts in the bucket in which it returned.
//
// Trials without a fault are left out, because they cannot be aligned. So are
// acquisitions that returned after the end of their trial.
func Timeline(trials []History, width time.Duration) []results.Bucket {
	buckets := map[int64]*results.Bucket{} // by index; bucket 0 starts at the fault
	for _, t := range trials {
		if t.FaultNS < 0 || t.EndNS <= 0 {
			continue
		}
		for n := t.bucket(0, width); n <= t.bucket(t.EndNS-1, width); n++ {
			if buckets[n] == nil {
				buckets[n] = &results.Bucket{AtNS: n * int64(width)}
			}
			buckets[n].Trials++
		}
		for i := range t.Ops {
			if at := t.Ops[i].Acquire.ReturnedNS; at >= 0 && at < t.EndNS {
				count(buckets[t.bucket(at, width)], &t.Ops[i])
			}
		}
	}
	var timeline []results.Bucket
	for _, n := range slices.Sorted(maps.Keys(buckets)) {
		timeline = append(timeline, *buckets[n])
	}
	return timeline
}

// bucket returns the index of the bucket that contains a time.
func (t *History) bucket(ns int64, width time.Duration) int64 {
	since := ns - t.FaultNS
	if since < 0 {
		since -= int64(width) - 1 // rounds down, as everywhere else
	}
	return since / int64(width)
}

func count(s *results.Bucket, o *Op) {
	switch o.Acquire.Result {
	case Granted:
		s.Granted++
	case Held:
		s.Held++
	default:
		s.Failed++
	}
}
