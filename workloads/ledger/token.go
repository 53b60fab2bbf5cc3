package ledger

import (
	"context"
	"database/sql"
	"fmt"
)

// fencing rejects stale lock holders (Kleppmann, "How to do distributed locking", 2016).
// Each order stores a fence: the highest token it was read with, and the reader's ID. Only
// a strictly greater token raises the fence, because a failover can roll the counter back
// and issue a token twice.
//
// The fence is raised on read. If only writes raised it, a stale holder could charge
// between its successor's read and write.
type fencing struct{ db *DB }

// Token returns the guard that fences with the lock's token.
//
// Round trips: Read 2 (raise the fence, which is its own commit, and read),
// Charge 4.
func (d *DB) Token() Guard { return fencing{d} }

// Read raises the order's fence to token. It checks success by reading back the token and
// holder ID instead of using the row count, so that a retry after a lost reply can
// distinguish its own update from another holder's with the same token.
func (g fencing) Read(ctx context.Context, order int64, token uint64) (Order, error) {
	if token == 0 {
		return Order{}, fmt.Errorf("reading order %d: %w", order, ErrNoToken)
	}
	o := Order{ID: order, holder: newID(), attempt: newID()}
	orders := g.db.tables.orders
	err := g.db.retryIdempotent(ctx, func(c *sql.Conn) error {
		_, err := g.db.exec(ctx, c, "UPDATE "+orders+" SET fence = ?, fence_holder = ? WHERE id = ? AND fence < ?",
			token, o.holder, order, token)
		if err != nil {
			return err
		}
		var fence, holder uint64
		row := g.db.queryRow(ctx, c, "SELECT paid, version, fence, fence_holder FROM "+orders+" WHERE id = ?", order)
		if err := row.Scan(&o.Paid, &o.Version, &fence, &holder); err != nil {
			return orderError(err)
		}
		if fence != token || holder != o.holder {
			return ErrStale
		}
		return nil
	})
	if err != nil {
		return Order{}, fmt.Errorf("reading order %d with token %d: %w", order, token, err)
	}
	return o, nil
}

// Charge returns Charged, or Stale if another holder has raised the fence.
func (g fencing) Charge(ctx context.Context, o Order, token uint64) (Outcome, error) {
	return g.db.pay(ctx, g.charge(o, token))
}

// charge returns a charge that is conditional on an unchanged fence.
func (g fencing) charge(o Order, token uint64) charge {
	c := g.db.newCharge(o, token)
	c.update = g.db.payOrder(" AND fence = ? AND fence_holder = ?")
	c.args = append(c.args, token, o.holder)
	c.errNoMatch = ErrStale
	return c
}
