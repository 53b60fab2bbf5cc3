package ledger

import "context"

// combined checks the fence and the unique key in one transaction. The fence
// stops a stale holder; the unique key stops a second charge even if the
// fence was reset, for example by restoring a backup.
type combined struct{ fencing }

// Combined returns the guard that combines Token and UniqueKey.
//
// Round trips: Read 2, as Token's; Charge 5 (begin, marker, update, insert,
// commit).
func (d *DB) Combined() Guard { return combined{fencing{d}} }

// Charge returns Duplicate if the order is already charged, Stale if another holder has
// raised the fence, and Charged otherwise.
func (g combined) Charge(ctx context.Context, o Order, token uint64) (Outcome, error) {
	c := g.charge(o, token)
	c.marker = true
	return g.db.pay(ctx, c)
}
