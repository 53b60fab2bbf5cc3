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

// Duplicates counts the orders with more than one entry, given the number of entries by order
// in the provider's log or in the ledger. Acknowledgments do not matter: a payment whose
// reply was lost is still a payment.
func Duplicates(entries map[int64]int64) (orders int64) {
	for _, n := range entries {
		if n > 1 {
			orders++
		}
	}
	return orders
}
