package history

import "slices"

// FalseRejections counts the holders that the ledger refused as stale although
// they had the latest grant of the order's lock, and their lease was still
// valid.
//
// The ledger refused them before the refusal returned. So the lease was
// certainly valid if the refusal returned before the acquisition's invocation
// plus the TTL. Another grant of the order may have come between this holder's
// grant and the refusal. That is impossible only if it returned before this
// holder asked for the lock, or was asked for after the refusal returned. So a
// holder certainly had the latest grant if this is true of all other grants. At
// equal times it is not certain.
//
// Failed attempts do not matter. Even if the server wrote their lock, their
// client was not told, and never used the ledger.
func FalseRejections(ops []Op) int64 {
	var rejected int64
	for _, grants := range grantsByOrder(ops) {
		for _, grant := range grants {
			rejection := grant.rejection()
			if rejection == nil || rejection.ReturnedNS >= grant.leaseEnd() {
				continue
			}
			if !slices.ContainsFunc(grants, func(other *Op) bool {
				return other != grant && other.Acquire.ReturnedNS >= grant.Acquire.InvokedNS && other.Acquire.InvokedNS <= rejection.ReturnedNS
			}) {
				rejected++
			}
		}
	}
	return rejected
}

// rejection returns the step that the ledger refused as stale, or nil if there is
// none.
func (o *Op) rejection() *Step {
	switch {
	case o.Read != nil && o.Read.Result == Stale:
		return o.Read
	case o.Charge != nil && o.Charge.Result == Stale:
		return o.Charge
	}
	return nil
}
