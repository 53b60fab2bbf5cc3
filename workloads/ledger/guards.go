package ledger

import (
	"context"
	"database/sql"
	"fmt"
)

// guard is a set of checks that are added to the job. It implements every Guard that keeps no
// transaction open while the job pays.
type guard struct {
	db *DB
	// At most one of these three is set.
	fence   bool // Read raises the order's fence, and Charge requires it to be unchanged
	version bool // Charge requires the version that was read
	unpaid  bool // Charge requires the order to be unpaid

	marker bool // Charge first inserts a marker row
	unique bool // the charge goes into the table with a unique key on the order

	intent  string // the SQL expression for it, or "": see ReadingIntents
	account int64  // see OnAccount; 0 for none
}

// Plain returns the guard that does nothing: after a double grant, both holders read the
// order as unpaid and both charge it.
//
// Round trips: Read 1, Charge 4 (begin, update, insert, commit). The other guards make the
// same number unless they say otherwise.
func (d *DB) Plain() Guard { return guard{db: d} }

// Token returns the guard that rejects stale lock holders with Stale (Kleppmann, "How to do
// distributed locking", 2016). Each order stores a fence: the highest token it was read
// with, and the reader's ID. Only a strictly greater token raises the fence, because a
// failover can roll the counter back and issue a token twice.
//
// Read commits the new fence, as durably as the server's settings make any commit, and then reads
// the order. If only Charge raised the fence, a stale holder could charge between its successor's
// read and write.
//
// Round trips: Read 2 (update, read), Charge 4.
func (d *DB) Token() Guard { return guard{db: d, fence: true} }

// UniqueKey returns the guard that makes the charge idempotent: a unique index on the
// charge's order rejects a Duplicate.
//
// It uses a plain INSERT. ON DUPLICATE KEY UPDATE gives no such error, and its
// number of affected rows is 0 or 1 for the same duplicate, depending on
// clientFoundRows (https://mariadb.com/kb/en/insert-on-duplicate-key-update/).
func (d *DB) UniqueKey() Guard { return guard{db: d, unique: true} }

// Combined returns the guard that combines Token and UniqueKey. The fence stops a stale
// holder; the unique key stops a second charge even if the fence was reset, for example by
// restoring a backup.
func (d *DB) Combined() Guard { return guard{db: d, fence: true, unique: true} }

// Conditional returns the guard that adds "AND paid = 0" to the update, and needs no schema
// change. UPDATE locks the row and evaluates its condition on the latest version, in InnoDB
// and in PostgreSQL, so the second of two concurrent charges is a Duplicate. This relies on
// an order never going back to unpaid; if it can, use Version.
func (d *DB) Conditional() Guard { return guard{db: d, unpaid: true} }

// Version returns the guard of optimistic locking: a charge is Stale if the order has
// changed since it was read. With this guard, a lock only avoids wasted work.
func (d *DB) Version() Guard { return guard{db: d, version: true} }

func (g guard) Read(ctx context.Context, order int64, token uint64) (Order, error) {
	o := Order{ID: order, attempt: newID()}
	if g.fence {
		if token == 0 {
			return Order{}, readError(order, ErrNoToken)
		}
		o.holder = newID()
	}
	err := g.db.retryIdempotent(ctx, func(c *sql.Conn) error {
		if g.fence {
			if err := g.raiseFence(ctx, c, o, token); err != nil {
				return err
			}
		}
		return g.selectRow(ctx, c, &o, "")
	})
	if err != nil {
		return Order{}, readError(order, err)
	}
	return o, nil
}

func readError(order int64, err error) error { return fmt.Errorf("reading order %d: %w", order, err) }

// selectRow reads the order, or the account that pays for it. An order with an account is assumed to
// be unpaid, and to have no intent.
func (g guard) selectRow(ctx context.Context, c *sql.Conn, o *Order, locking string) error {
	d := g.db
	if g.account != 0 {
		row := d.queryRow(ctx, c, "SELECT spent FROM "+d.tables.accounts+" WHERE id = ?"+locking, g.account)
		return orderError(row.Scan(&o.spent))
	}
	if g.intent != "" {
		var intent sql.NullString
		row := d.queryRow(ctx, c, "SELECT paid, version, "+g.intent+" FROM "+d.tables.orders+" WHERE id = ?"+locking, o.ID)
		err := row.Scan(&o.Paid, &o.version, &intent)
		o.Intent = intent.String
		return orderError(err)
	}
	row := d.queryRow(ctx, c, "SELECT paid, version FROM "+d.tables.orders+" WHERE id = ?"+locking, o.ID)
	return orderError(row.Scan(&o.Paid, &o.version))
}

// raiseFence raises the row's fence to token. If the UPDATE matches no row, a second query finds out who has raised
// the fence. It may have been an earlier attempt of ours whose connection was lost.
func (g guard) raiseFence(ctx context.Context, c *sql.Conn, o Order, token uint64) error {
	d := g.db
	table, id := d.tables.orders, o.ID
	if g.account != 0 {
		table, id = d.tables.accounts, g.account
	}
	raised, err := d.updateRow(ctx, c, "UPDATE "+table+" SET fence = ?, fence_holder = ? WHERE id = ? AND fence < ?",
		token, o.holder, id, token)
	if err != nil || raised {
		return err
	}
	var fence, holder uint64
	row := d.queryRow(ctx, c, "SELECT fence, fence_holder FROM "+table+" WHERE id = ?", id)
	if err := row.Scan(&fence, &holder); err != nil {
		return orderError(err)
	}
	if fence != token || holder != o.holder {
		return ErrStale
	}
	return nil
}

func (g guard) Charge(ctx context.Context, o Order, token uint64) (Outcome, error) {
	return g.db.commit(ctx, g.charge(o, token))
}

// charge returns the transaction for o. Its updates always increment a column, so every
// matching row changes, and the number of affected rows does not depend on clientFoundRows.
func (g guard) charge(o Order, token uint64) charge {
	if o.attempt == 0 { // o did not come from Read
		o.attempt = newID()
	}
	c := charge{order: o.ID, attempt: o.attempt, token: token, marker: g.marker, table: g.db.tables.charges}
	if g.unique {
		c.table = g.db.tables.uniqueCharges
	}
	order := update{
		query: "UPDATE " + g.db.tables.orders + " SET paid = 1, version = version + 1 WHERE id = ?",
		args:  []any{o.ID}, errNoMatch: ErrUnknownOrder,
	}
	c.updates = []update{order}
	column, read := "version", o.version
	if g.account != 0 {
		c.updates = append(c.updates, update{
			query: "UPDATE " + g.db.tables.accounts + " SET spent = ?, charges = charges + 1 WHERE id = ?",
			args:  []any{o.spent + 1, g.account}, errNoMatch: ErrUnknownOrder,
		})
		column, read = "spent", o.spent
	}
	switch protected := &c.updates[len(c.updates)-1]; {
	case g.fence:
		protected.require(ErrStale, "fence = ? AND fence_holder = ?", token, o.holder)
	case g.version:
		protected.require(ErrStale, column+" = ?", read)
	case g.unpaid:
		c.updates[0].require(errDuplicate, "paid = 0")
	}
	return c
}
