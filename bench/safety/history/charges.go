package history

// LostCharges counts the acknowledged charges that the ledger lacks. charges has the
// number of charges in the ledger, by order.
//
// Orders are compared one by one, so that a duplicate charge of one does not mask the loss
// of another.
func LostCharges(ops []Op, charges map[int64]int64) int64 {
	reported := make(map[int64]int64)
	for i := range ops {
		if charge := ops[i].Charge; charge != nil && charge.Result == Charged {
			reported[ops[i].Order]++
		}
	}
	var lost int64
	for order, n := range reported {
		lost += max(0, n-charges[order])
	}
	return lost
}

// DuplicateCharges counts the orders that were charged more than once. charges has the number
// of charges in the ledger, by order. Acknowledgments do not matter: a charge whose reply
// was lost is still a charge.
func DuplicateCharges(charges map[int64]int64) int64 {
	var double int64
	for _, n := range charges {
		if n > 1 {
			double++
		}
	}
	return double
}

// DuplicateCalls counts the orders for which more than one holder began to
// charge: it had read that the order was unpaid, and had passed its last check of
// the lease. A real job calls the payment provider at that point, and no guard in
// the ledger can undo the call.
func DuplicateCalls(ops []Op) int64 {
	calls := make(map[int64]int64)
	for i := range ops {
		if charge := ops[i].Charge; charge != nil && !charge.Skipped {
			calls[ops[i].Order]++
		}
	}
	return DuplicateCharges(calls)
}
