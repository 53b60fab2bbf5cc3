package history

import (
	"cmp"
	"math"
	"slices"
)

// sortedByReturn returns a copy of ops, ordered by when their acquisitions
// returned. Ties are broken by the other fields, so that the order is deterministic.
func sortedByReturn(ops []Op) []Op {
	sorted := slices.Clone(ops)
	slices.SortStableFunc(sorted, func(a, b Op) int {
		return cmp.Or(
			cmp.Compare(a.Acquire.ReturnedNS, b.Acquire.ReturnedNS),
			cmp.Compare(a.Acquire.InvokedNS, b.Acquire.InvokedNS),
			cmp.Compare(a.Order, b.Order),
			cmp.Compare(a.Client, b.Client),
		)
	})
	return sorted
}

// grantsByOrder returns the grants of each order, sorted by when they returned.
func grantsByOrder(ops []Op) map[int64][]*Op {
	sorted := sortedByReturn(ops)
	grants := map[int64][]*Op{}
	for i := range sorted {
		if o := &sorted[i]; o.granted() {
			grants[o.Order] = append(grants[o.Order], o)
		}
	}
	return grants
}

func (o *Op) granted() bool { return o.Acquire.Result == Granted }

// LeaseEnd returns the earliest time at which the lease can have ended. That is the time of the request plus
// the TTL, because the server cannot have written the lock before the client asked for it.
func (o *Op) LeaseEnd() int64 {
	begin := o.Acquire.InvokedNS
	if begin > 0 && o.TTLNS > math.MaxInt64-begin {
		return math.MaxInt64
	}
	return begin + o.TTLNS
}

// guaranteedUntil returns the time until which the server must have kept the lock for this holder. That is the
// end of the lease or, if earlier, the moment when the client sent its release, which may have arrived at once.
func (o *Op) guaranteedUntil() int64 {
	if o.Release == nil {
		return o.LeaseEnd()
	}
	return min(o.Release.InvokedNS, o.LeaseEnd())
}

// criticalSectionEnd returns the time until which the holder was certainly in its critical section, whether or not its
// lease had expired. Normally that is when it sent its release, or, if it sent none, when its last step returned. A
// holder that is notified of a lost lock leaves at that moment, or when the step in progress returns.
func (o *Op) criticalSectionEnd() int64 {
	last := o.Acquire.ReturnedNS
	for _, step := range []*Step{o.Read, o.CreateIntent, o.StoreIntent, o.Pay, o.Charge} {
		if step != nil && step.Result != Lost {
			last = step.ReturnedNS
		}
	}
	switch {
	case o.NotifiedNS > 0:
		return max(last, o.NotifiedNS)
	case o.Release != nil:
		return o.Release.InvokedNS
	}
	return last
}

// HeldAt counts the locks that were held at the time ns: they had been granted, and their release had not begun.
func HeldAt(ops []Op, ns int64) (n int64) {
	for i := range ops {
		o := &ops[i]
		if o.granted() && o.Acquire.ReturnedNS <= ns && (o.Release == nil || o.Release.InvokedNS > ns) {
			n++
		}
	}
	return n
}

// WithoutRetries returns a copy of ops without the retries that follow the end of the scenario (see Op.Retry).
func WithoutRetries(ops []Op) []Op {
	return slices.DeleteFunc(slices.Clone(ops), func(o Op) bool { return o.Retry })
}
