package ledger

import (
	"context"
	"database/sql"
	"fmt"
	"time"
)

// claimGuard claims the order in Read, and charges it as Conditional does.
type claimGuard struct {
	guard
	ttl time.Duration
}

// Claim returns the guard that commits a pending claim before the job pays (Leach,
// "Implementing Stripe-like Idempotency Keys in Postgres", 2017). Read returns ErrClaimed
// while the claim of another job is pending, so that job is the only one to pay.
//
// A claim expires after ttl on the ledger's clock, or a holder that dies would block its order
// forever. The next job then pays again. A job whose payment fails leaves its claim to expire
// too, because it cannot know whether the customer has paid.
//
// Round trips: Read 2 (update, read), Charge 4. The update is a commit of its own.
func (d *DB) Claim(ttl time.Duration) Guard { return claimGuard{guard{db: d, unpaid: true}, ttl} }

func (g claimGuard) Read(ctx context.Context, order int64, _ uint64) (Order, error) {
	o := Order{ID: order, attempt: newID()}
	err := g.db.retryIdempotent(ctx, func(c *sql.Conn) error {
		if err := g.claim(ctx, c, &o); err != nil || o.Paid {
			return err
		}
		return g.selectRow(ctx, c, &o, "")
	})
	if err != nil {
		return Order{}, readError(order, err)
	}
	return o, nil
}

// claim claims an unpaid order. If the UPDATE matches no row, a second query finds out why. The order may be paid,
// or claimed by another job, or claimed by an earlier attempt of ours whose connection was lost.
func (g claimGuard) claim(ctx context.Context, c *sql.Conn, o *Order) error {
	d := g.db
	claimed, err := d.updateRow(ctx, c, fmt.Sprintf(
		"UPDATE %s SET claimed_by = %d, claimed_until = %s + %d WHERE id = %d AND paid = 0 AND claimed_until < %[3]s",
		d.tables.orders, o.attempt, d.dialect.nowMicros, g.ttl.Microseconds(), o.ID))
	if err != nil || claimed {
		return err
	}
	var claimedBy uint64
	row := d.queryRow(ctx, c, "SELECT paid, claimed_by FROM "+d.tables.orders+" WHERE id = ?", o.ID)
	if err := row.Scan(&o.Paid, &claimedBy); err != nil {
		return orderError(err)
	}
	if !o.Paid && claimedBy != o.attempt {
		return ErrClaimed
	}
	return nil
}
