package ledger

import (
	"context"
	"database/sql"
	"fmt"
)

// ReadingIntents returns a copy of g whose Read also sets Order.Intent, with the same statement. It panics if g keeps
// a transaction open while the job pays, because an intent has to be committed before that.
func ReadingIntents(g Guard) Guard { return reading(g, "intent") }

// ReadingOrderIntents is like ReadingIntents for orders that were created together with their intents. Each intent's
// ID is a constant prefix and the ID of the order. It is thus lost only with the order, and takes no room in the rows
// that the other paths share.
func ReadingOrderIntents(g Guard, prefix string) Guard { return reading(g, "CONCAT('"+prefix+"', id)") }

func reading(g Guard, intent string) Guard {
	switch g := g.(type) {
	case guard:
		g.intent = intent
		return g
	case claimGuard:
		g.intent = intent
		return g
	}
	panic(fmt.Sprintf("ledger: ReadingIntents has no case for %T", g))
}

// StoreIntent commits the ID of a payment intent with an order, unless that has one, and returns the order's intent.
//
// Round trips: 1, and another if the order already has an intent.
func (d *DB) StoreIntent(ctx context.Context, order int64, intent string) (stored string, err error) {
	err = d.retryIdempotent(ctx, func(c *sql.Conn) error {
		stored = intent
		changed, err := d.updateRow(ctx, c,
			"UPDATE "+d.tables.orders+" SET intent = ? WHERE id = ? AND intent IS NULL", intent, order)
		if err != nil || changed {
			return err
		}
		return orderError(d.queryRow(ctx, c, "SELECT intent FROM "+d.tables.orders+" WHERE id = ?", order).Scan(&stored))
	})
	if err != nil {
		return "", fmt.Errorf("storing the intent of order %d: %w", order, err)
	}
	return stored, nil
}
