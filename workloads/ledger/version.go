package ledger

import "context"

// version charges an order only if nobody has changed it since it was read:
// optimistic locking. It needs neither token nor marker. With this guard, a
// lock only avoids wasted work.
type version struct{ plain }

// Version returns the guard that compares the order's version.
//
// Round trips: Read 1, Charge 4.
func (d *DB) Version() Guard { return version{plain{d}} }

// Charge returns Charged, or Stale if the order has been changed since.
func (g version) Charge(ctx context.Context, o Order, token uint64) (Outcome, error) {
	return g.db.pay(ctx, g.charge(o, token))
}

// charge returns a charge that is conditional on an unchanged version.
func (g version) charge(o Order, token uint64) charge {
	c := g.db.newCharge(o, token)
	c.update = g.db.payOrder(" AND version = ?")
	c.args = append(c.args, o.Version)
	c.errNoMatch = ErrStale
	return c
}
