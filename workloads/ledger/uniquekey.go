package ledger

import "context"

// uniqueKey charges an order only once, however many holders there are. The transaction
// first inserts a marker row, whose primary key rejects a duplicate.
//
// It uses a plain INSERT. ON DUPLICATE KEY UPDATE gives no such error, and its
// number of affected rows is 0 or 1 for the same duplicate, depending on
// clientFoundRows (https://mariadb.com/kb/en/insert-on-duplicate-key-update/).
type uniqueKey struct{ plain }

// UniqueKey returns the guard that makes the charge idempotent.
//
// Round trips: Read 1, Charge 5 (begin, marker, update, insert, commit).
func (d *DB) UniqueKey() Guard { return uniqueKey{plain{d}} }

// Charge returns Charged, or Duplicate if the order has been charged already.
func (g uniqueKey) Charge(ctx context.Context, o Order, token uint64) (Outcome, error) {
	c := g.db.newCharge(o, token)
	c.marker = true
	return g.db.pay(ctx, c)
}
