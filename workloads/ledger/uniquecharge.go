package ledger

import "context"

// uniqueCharge puts the unique key on the charge itself. That saves the marker
// row of uniqueKey and its round trip.
type uniqueCharge struct{ plain }

// UniqueCharge returns the guard under which a second charge for an order
// violates a unique key of the charges table.
//
// Round trips: Read 1, Charge 4, the same as without a guard.
func (d *DB) UniqueCharge() Guard { return uniqueCharge{plain{d}} }

// Charge returns Charged, or Duplicate if the order has been charged already.
func (g uniqueCharge) Charge(ctx context.Context, o Order, token uint64) (Outcome, error) {
	c := g.db.newCharge(o, token)
	c.unique = true
	return g.db.pay(ctx, c)
}
