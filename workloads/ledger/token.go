package ledger

import (
	"context"
	"database/sql"
	"fmt"
)

// fencing lets the order itself refuse a holder that has been overtaken
// (Kleppmann, "How to do distributed locking", 2016). The order stores its
// fence: the greatest token with which it was read, and who read it. Only a
// greater token raises the fence, not an equal one: if a failover resets the
// counter, two holders can get the same token.
//
// Reading raises the fence, not writing. If only writes raised it, a holder
// could still act on what it had read before its successor's charge.
type fencing struct{ db *DB }

// Token returns the guard that fences with the lock's token.
//
// Round trips: Read 2 (raise the fence, which is its own commit, and read),
// Charge 4.
func (d *DB) Token() Guard { return fencing{d} }

// Read raises the order's fence to token. A lost reply loses the row count, so
// Read reads the order back: it is ours if it has our token and our random
// number. So a retry recognizes our own first attempt, but not an equal token
// of another holder.
func (g fencing) Read(ctx context.Context, order int64, token uint64) (Order, error) {
	if token == 0 {
		return Order{}, fmt.Errorf("reading order %d: %w", order, ErrNoToken)
	}
	o := Order{ID: order, holder: newID(), attempt: newID()}
	orders := g.db.tables.orders
	err := g.db.retryIdempotent(ctx, func(c *sql.Conn) error {
		_, err := c.ExecContext(ctx, "UPDATE "+orders+" SET fence = ?, fence_holder = ? WHERE id = ? AND fence < ?",
			token, o.holder, order, token)
		if err != nil {
			return err
		}
		var fence, holder uint64
		row := c.QueryRowContext(ctx, "SELECT paid, version, fence, fence_holder FROM "+orders+" WHERE id = ?", order)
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

// Charge returns Charged, or Stale if another reading has raised the fence
// since.
func (g fencing) Charge(ctx context.Context, o Order, token uint64) (Outcome, error) {
	return g.db.pay(ctx, g.charge(o, token))
}

// charge returns the charge of o, which is refused unless the fence is still
// ours.
func (g fencing) charge(o Order, token uint64) charge {
	c := g.db.newCharge(o, token)
	c.update = g.db.payOrder(" AND fence = ? AND fence_holder = ?")
	c.args = append(c.args, token, o.holder)
	c.errNoMatch = ErrStale
	return c
}
