package ledger

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
)

// rowLock makes the database lock the order's row from the read to the charge
// (SELECT … FOR UPDATE). Other holders wait for the row, and no other lock is
// needed. It uses one connection for the whole job.
type rowLock struct{ db *DB }

// RowLock returns the guard that locks the order's row.
//
// Round trips: Read 2 (begin, and read), Charge 3.
func (d *DB) RowLock() Guard { return rowLock{d} }

// rowLockTx is a transaction that has locked an order's row. It ends with the
// charge, or with the context that was passed to Read.
type rowLockTx struct {
	conn *sql.Conn
	stop func() bool // detaches it from the context; false if already aborted
}

// Read returns the order. If it is unpaid, its row stays locked.
func (g rowLock) Read(ctx context.Context, order int64, _ uint64) (Order, error) {
	o := Order{ID: order, attempt: newID()}
	if err := g.db.sem.Acquire(ctx); err != nil {
		return Order{}, readError(order, err)
	}
	if err := retry(ctx, func() error { return g.lock(ctx, &o) }); err != nil {
		g.db.sem.Release()
		return Order{}, readError(order, err)
	}
	if o.Paid {
		g.db.sem.Release()
	}
	return o, nil
}

// lock reads o and, if it is unpaid, leaves the transaction open in o.tx.
func (g rowLock) lock(ctx context.Context, o *Order) error {
	conn, err := g.db.pool.Conn(ctx)
	if err != nil {
		return err
	}
	if _, err = conn.ExecContext(ctx, "START TRANSACTION"); err == nil {
		err = g.db.selectOrder(ctx, conn, o, " FOR UPDATE")
	}
	if err != nil || o.Paid {
		rollback(ctx, conn)
		_ = conn.Close()
		return err
	}
	o.tx = &rowLockTx{conn, context.AfterFunc(ctx, func() {
		discard(conn)
		g.db.sem.Release()
	})}
	return nil
}

// Charge commits the transaction that Read began. If the connection and thus the row lock
// was lost, it falls back to the check of Version and may return Stale.
func (g rowLock) Charge(ctx context.Context, o Order, token uint64) (Outcome, error) {
	c := guard{db: g.db, version: true}.charge(o, token)
	if o.tx == nil || !o.tx.stop() {
		return g.db.pay(ctx, c)
	}
	err := g.db.recoverCommit(ctx, c, g.db.writeAndCommit(ctx, o.tx.conn, c))
	_ = o.tx.conn.Close()
	g.db.sem.Release()
	switch {
	case err == nil:
		return Charged, nil
	case isConnLost(err) && !errors.Is(err, ErrUnresolved):
		return g.db.pay(ctx, c)
	}
	return 0, fmt.Errorf("charging order %d: %w", o.ID, err)
}
