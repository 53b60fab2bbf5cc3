package ledger

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"lockcost/env/poll"
)

// After an unacknowledged COMMIT, the outcome is polled every resolveInterval, until
// resolveGrace past the operation's deadline.
const (
	resolveGrace    = 2 * time.Second
	resolveInterval = 50 * time.Millisecond
)

// charge describes the transaction that charges one order.
type charge struct {
	order   int64
	attempt uint64 // constant across retries, so that a retry can find an earlier commit
	token   uint64
	marker  bool     // insert a marker row first
	table   string   // the table that receives the charge
	updates []update // update the order, and then its account if it has one
}

// update is a statement that must change one row.
type update struct {
	query      string
	args       []any
	errNoMatch error
}

// require adds a condition to the WHERE clause, and sets the error to return if no row matches.
func (u *update) require(errNoMatch error, condition string, args ...any) {
	*u = update{u.query + " AND " + condition, append(u.args, args...), errNoMatch}
}

// orderError turns a missing row into ErrUnknownOrder.
func orderError(err error) error {
	if errors.Is(err, sql.ErrNoRows) {
		return ErrUnknownOrder
	}
	return err
}

// commit makes the charge exactly once, even if connections are lost.
func (d *DB) commit(ctx context.Context, c charge) (Outcome, error) {
	err := d.withSlot(ctx, func() error {
		return retry(ctx, func() error {
			return d.recoverCommit(ctx, c, d.withConn(ctx, func(conn *sql.Conn) error { return d.transact(ctx, conn, c) }))
		})
	})
	switch {
	case err == nil:
		return Charged, nil
	case errors.Is(err, errDuplicate):
		return Duplicate, nil
	case errors.Is(err, ErrStale):
		return Stale, nil
	}
	return 0, fmt.Errorf("charging order %d: %w", c.order, err)
}

// commitError means that a COMMIT was sent but not confirmed. All other errors
// happen before the COMMIT, so nothing was charged.
type commitError struct{ err error }

func (e *commitError) Error() string { return "COMMIT not confirmed: " + e.err.Error() }
func (e *commitError) Unwrap() error { return e.err }

// transact makes the charge in one transaction. It avoids sql.Tx, whose Commit takes no
// context and would block on an unresponsive server. If transact returns nil or a server
// error, no transaction is left open.
func (d *DB) transact(ctx context.Context, conn *sql.Conn, c charge) error {
	if _, err := conn.ExecContext(ctx, "START TRANSACTION"); err != nil {
		return err
	}
	return d.writeAndCommit(ctx, conn, c)
}

// writeAndCommit makes the charge in an open transaction, and commits or rolls back.
func (d *DB) writeAndCommit(ctx context.Context, conn *sql.Conn, c charge) error {
	if err := d.write(ctx, conn, c); err != nil {
		rollback(ctx, conn)
		return err
	}
	if _, err := conn.ExecContext(ctx, "COMMIT"); err != nil {
		discard(conn)
		return &commitError{err}
	}
	return nil
}

// rollback ends the open transaction, if need be by closing the connection.
func rollback(ctx context.Context, conn *sql.Conn) {
	if _, err := conn.ExecContext(ctx, "ROLLBACK"); err != nil {
		discard(conn)
	}
}

// write runs the statements inside the transaction.
func (d *DB) write(ctx context.Context, conn *sql.Conn, c charge) error {
	if c.marker {
		if err := d.insertMarker(ctx, conn, c.order); err != nil {
			return err
		}
	}
	for _, u := range c.updates {
		if changed, err := d.updateRow(ctx, conn, u.query, u.args...); err != nil || !changed {
			return cmp.Or(err, u.errNoMatch)
		}
	}
	_, err := d.exec(ctx, conn, "INSERT INTO "+c.table+" (order_id, attempt, token) VALUES (?, ?, ?)",
		c.order, c.attempt, c.token)
	if isDuplicateKey(err) {
		return errDuplicate
	}
	return err
}

func (d *DB) insertMarker(ctx context.Context, conn *sql.Conn, order int64) error {
	_, err := d.exec(ctx, conn, "INSERT INTO "+d.tables.markers+" (order_id) VALUES (?)", order)
	if isDuplicateKey(err) {
		return errDuplicate
	}
	return err
}

// recoverCommit takes the error of a transaction. If that is an unacknowledged COMMIT, it looks up the outcome,
// and returns nil if the order was charged, or an ErrUnresolved if it cannot tell. In all other cases it returns
// err.
func (d *DB) recoverCommit(ctx context.Context, c charge, err error) error {
	lost, ok := errors.AsType[*commitError](err)
	if !ok {
		return err
	}
	charged, err := d.resolve(ctx, c)
	switch {
	case err != nil:
		return fmt.Errorf("%w: %w; and reading back: %w", ErrUnresolved, lost, err)
	case charged:
		return nil
	}
	return lost
}

// resolve reports whether an unacknowledged COMMIT took effect.
func (d *DB) resolve(ctx context.Context, c charge) (charged bool, err error) {
	end := time.Now()
	if deadline, ok := ctx.Deadline(); ok && deadline.After(end) {
		end = deadline
	}
	ctx, cancel := context.WithDeadline(context.WithoutCancel(ctx), end.Add(resolveGrace))
	defer cancel()
	for {
		err := d.withConn(ctx, func(conn *sql.Conn) (err error) {
			charged, err = d.chargeExists(ctx, conn, c)
			return err
		})
		if err == nil {
			return charged, nil
		}
		if !isConnLost(err) && !isDeadlock(err) {
			return false, err
		}
		if poll.Sleep(ctx, resolveInterval) != nil {
			return false, err
		}
	}
}

// chargeExists reports whether the charge was committed. It first locks the order's row, and so waits until the
// unacknowledged transaction has ended, which makes the result final. The lock must come before the read, because
// under REPEATABLE READ the first plain read fixes the snapshot.
func (d *DB) chargeExists(ctx context.Context, conn *sql.Conn, c charge) (bool, error) {
	if _, err := conn.ExecContext(ctx, "START TRANSACTION"); err != nil {
		return false, err
	}
	defer rollback(ctx, conn)
	if _, err := d.exec(ctx, conn, "SELECT id FROM "+d.tables.orders+" WHERE id = ? FOR UPDATE", c.order); err != nil {
		return false, err
	}
	var found int
	row := d.queryRow(ctx, conn, "SELECT COUNT(*) FROM "+c.table+" WHERE order_id = ? AND attempt = ?",
		c.order, c.attempt)
	err := row.Scan(&found)
	return found > 0, err
}
