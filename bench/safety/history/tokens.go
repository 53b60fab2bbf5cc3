package history

import "slices"

// RepeatedTokens counts the grants whose fencing token an earlier grant already
// had. Tokens are compared across all orders, because they have a common
// counter. Grants without a token do not count.
//
// The count does not depend on timing: n grants with one token are n-1 repeats.
func RepeatedTokens(ops []Op) int64 {
	seen := map[uint64]bool{}
	var repeated int64
	for i := range ops {
		if token := ops[i].Token; token != 0 && ops[i].granted() {
			if seen[token] {
				repeated++
			}
			seen[token] = true
		}
	}
	return repeated
}

// FalseRejections counts the holders that the ledger rejected as stale although they had
// the latest grant of the order's lock and a valid lease.
//
// The lease was certainly valid if the rejection returned before the acquisition's
// invocation plus the TTL. The grant was certainly the latest if every other grant of the
// order returned strictly before it was requested, or was requested strictly after the
// rejection returned.
//
// Failed attempts do not matter: even if the server wrote their lock, their client never
// used the ledger.
func FalseRejections(ops []Op) int64 {
	var rejected int64
	for _, grants := range grantsByOrder(ops) {
		for _, grant := range grants {
			rejection := grant.rejection()
			if rejection == nil || rejection.ReturnedNS >= grant.LeaseEnd() {
				continue
			}
			if !slices.ContainsFunc(grants, func(other *Op) bool {
				return other != grant && other.Acquire.ReturnedNS >= grant.Acquire.InvokedNS &&
					other.Acquire.InvokedNS <= rejection.ReturnedNS
			}) {
				rejected++
			}
		}
	}
	return rejected
}

// rejection returns the step that the ledger rejected as stale, or nil.
func (o *Op) rejection() *Step {
	switch {
	case o.Read != nil && o.Read.Result == Stale:
		return o.Read
	case o.Charge != nil && o.Charge.Result == Stale:
		return o.Charge
	}
	return nil
}
