package history

import (
	"cmp"
	"slices"
	"time"

	"lockcost/results/safety"
)

// BucketWidth is the usual width of a timeline's buckets.
const BucketWidth = 100 * time.Millisecond

// AddTo adds the results of the trial's acquisitions to timeline, whose buckets have the given width, and returns the
// updated timeline. timeline may be nil, or may already contain other trials, since all times are counted from each
// trial's fault. The buckets are contiguous, and Bucket.Trials is the number of trials that overlap a bucket.
//
// An acquisition counts in the bucket in which it returned, unless that was after the end of the trial. A trial
// without a fault cannot be aligned with the others, and is left out.
func (t History) AddTo(timeline []safety.Bucket, width time.Duration) []safety.Bucket {
	if t.FaultNS < 0 || t.EndNS <= 0 {
		return timeline
	}
	bucket := func(ns int64) *safety.Bucket {
		at := ns - t.FaultNS
		at -= (at%int64(width) + int64(width)) % int64(width) // round down, even if at is negative
		i, found := slices.BinarySearchFunc(timeline, at, func(b safety.Bucket, at int64) int {
			return cmp.Compare(b.AtNS, at)
		})
		if !found {
			timeline = slices.Insert(timeline, i, safety.Bucket{AtNS: at})
		}
		return &timeline[i]
	}
	for ns := t.FaultNS + bucket(0).AtNS; ns < t.EndNS; ns += int64(width) {
		bucket(ns).Trials++
	}
	for i := range t.Ops {
		switch a := t.Ops[i].Acquire; {
		case a.ReturnedNS < 0 || a.ReturnedNS >= t.EndNS:
		case a.Result == Granted:
			bucket(a.ReturnedNS).Granted++
		case a.Result == Held:
			bucket(a.ReturnedNS).Held++
		default:
			bucket(a.ReturnedNS).Failed++
		}
	}
	return timeline
}
