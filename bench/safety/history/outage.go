package history

import "slices"

// LongestOutage returns the longest gap between grants that includes the fault or follows
// it.
//
// The first gap starts at the last grant before the fault, or at the fault if there was
// none. The last ends at endNS, which must be when the load stopped. If that gap is the
// longest, open is true and ns is a lower bound.
//
// ok is false if there was no fault (faultNS is negative), it came at endNS or later, or
// no acquisition returned after it.
func LongestOutage(ops []Op, faultNS, endNS int64) (ns int64, open, ok bool) {
	if faultNS < 0 || endNS <= faultNS {
		return 0, false, false
	}
	since := int64(-1) // the last grant before the fault
	var returns []int64
	for i := range ops {
		returned := ops[i].Acquire.ReturnedNS
		ok = ok || returned >= faultNS
		switch {
		case !ops[i].granted(), returned > endNS:
		case returned <= faultNS:
			since = max(since, returned)
		default:
			returns = append(returns, returned)
		}
	}
	if !ok {
		return 0, false, false
	}
	if since < 0 {
		since = faultNS
	}
	slices.Sort(returns)
	for _, returned := range returns {
		ns = max(ns, returned-since)
		since = returned
	}
	if last := endNS - since; last > ns {
		return last, true, true
	}
	return ns, false, true
}
