package history

import "slices"

// Overlap counts grants that came while another holder was in its critical section. Each
// grant counts at most once.
type Overlap struct {
	// DoubleGrants are grants that the lock service must not have made, because
	// another client's lease was still valid.
	DoubleGrants int64
	// OutlivedLeases are the other overlapping grants. The earlier lease may have expired, so
	// the lock service is correct, but two clients still worked on the same order.
	OutlivedLeases int64
}

// Overlaps finds the grants that overlap another grant of the same order.
//
// For each grant we know when its acquisition was invoked and returned, and
// when its release was invoked. The server wrote the lock at some moment s
// between the first two. It kept the lock until s plus the TTL, unless a
// release arrived earlier. So it certainly kept the lock from s, which is not
// after the return, until
//
//	end = the earlier of: the release's invocation, the acquisition's invocation plus the TTL
//
// or until the latter if there was no release. Take two grants g and h of one
// order. The server made one of them first. If it made g first, it could make h
// only at g's end or later, and h returned even later: h.returned ≥ g.end. If
// it made h first, then g.returned ≥ h.end. If neither is true,
//
//	h.returned < g.end and g.returned < h.end,
//
// the server has granted the lock twice. This test has no false positives:
//
//   - A release may have taken effect as soon as it was invoked, even if it
//     failed or its reply was lost. From then on the server may grant the lock
//     to others. If the release never reached the server, the lock only lasted
//     longer.
//   - If the reply to a grant took longer than the TTL, the lock may have
//     expired before another grant that returned earlier. The second half of the
//     test covers this.
//   - At equal times, either grant may have been first, so they do not overlap.
//   - A lease that was renewed, or written again by an attempt that was sent
//     twice, lasts longer than the end that we calculate.
//
// The test assumes that the server's clock runs as fast as the recorder's
// during a lease.
//
// Critical sections are tested in the same way. They last from a grant's return
// until its release is invoked, or until the last step returned if no release
// was recorded. If two of them overlap without a double grant, one of the
// leases was over, counted from its invocation, as a careful holder must count.
//
// Every pair of an order's grants is compared: a trial has few of each.
func Overlaps(ops []Op) Overlap {
	var found Overlap
	for _, grants := range grantsByOrder(ops) {
		for i, grant := range grants {
			switch {
			case grant.overlaps(grants[:i], (*Op).guaranteedUntil):
				found.DoubleGrants++
			case grant.overlaps(grants[:i], (*Op).criticalSectionEnd):
				found.OutlivedLeases++
			}
		}
	}
	return found
}

// overlaps reports whether the grant overlaps any of the others. Two grants overlap if each of them returned
// before the other one ended, as defined by the function end.
func (o *Op) overlaps(others []*Op, end func(*Op) int64) bool {
	return slices.ContainsFunc(others, func(other *Op) bool {
		return o.Acquire.ReturnedNS < end(other) && other.Acquire.ReturnedNS < end(o)
	})
}
