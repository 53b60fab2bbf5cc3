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

// Duplicates counts the orders with more than one entry. entries maps each order to its number of entries in
// the provider's log or in the ledger. An entry counts even if the client never got a reply for it, because the
// customer has paid all the same.
func Duplicates(entries map[int64]int64) (orders int64) {
	for _, n := range entries {
		if n > 1 {
			orders++
		}
	}
	return orders
}
