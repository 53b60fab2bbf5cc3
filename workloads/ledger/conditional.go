package ledger

import "context"

// conditional charges an order only if it is still unpaid at the time of the write. UPDATE
// locks the row and evaluates its condition on the latest version, in InnoDB and in
// PostgreSQL, so the second of two concurrent charges matches no row. This relies on an
// order never going back to unpaid; if it can, use Version.
type conditional struct{ plain }

// Conditional returns the guard that adds "AND paid = 0" to the update. It needs
// no schema change.
//
// Round trips: Read 1, Charge 4, the same as without a guard.
func (d *DB) Conditional() Guard { return conditional{plain{d}} }

// Charge returns Charged, or Duplicate if the order has been paid since it was read.
func (g conditional) Charge(ctx context.Context, o Order, token uint64) (Outcome, error) {
	c := g.db.newCharge(o, token)
	c.update = g.db.payOrder(" AND paid = 0")
	c.errNoMatch = errDuplicate
	return g.db.pay(ctx, c)
}
