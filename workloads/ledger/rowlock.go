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
		return Order{}, fmt.Errorf("reading order %d: %w", order, err)
	}
	var r retries
	for {
		conn, err := g.lock(ctx, &o)
		switch {
		case conn != nil:
			o.tx = &rowLockTx{conn, context.AfterFunc(ctx, func() { g.abort(conn) })}
			return o, nil
		case err != nil && r.allow(ctx, err):
			continue
		}
		g.db.sem.Release()
		if err != nil {
			return Order{}, fmt.Errorf("reading order %d: %w", order, err)
		}
		return o, nil
	}
}

// lock reads o and returns the connection that has locked it, or nil if the
// order is paid.
func (g rowLock) lock(ctx context.Context, o *Order) (*sql.Conn, error) {
	conn, err := g.db.pool.Conn(ctx)
	if err != nil {
		return nil, err
	}
	if _, err = conn.ExecContext(ctx, "START TRANSACTION"); err == nil {
		row := g.db.queryRow(ctx, conn, "SELECT paid, version FROM "+g.db.tables.orders+" WHERE id = ? FOR UPDATE", o.ID)
		err = orderError(row.Scan(&o.Paid, &o.Version))
	}
	if err == nil && !o.Paid {
		return conn, nil
	}
	if _, rollbackErr := conn.ExecContext(ctx, "ROLLBACK"); rollbackErr != nil {
		discard(conn)
	}
	_ = conn.Close()
	return nil, err
}

// abort closes the transaction's connection. If the transaction is still open,
// the server rolls it back.
func (g rowLock) abort(conn *sql.Conn) {
	discard(conn)
	g.db.sem.Release()
}

// Charge commits the transaction that Read began. If the connection and thus the row lock
// was lost, it falls back to the check of Version and may return Stale.
func (g rowLock) Charge(ctx context.Context, o Order, token uint64) (Outcome, error) {
	c := version{plain(g)}.charge(o, token)
	if o.tx == nil || !o.tx.stop() {
		return g.db.pay(ctx, c)
	}
	err := g.db.writeAndCommit(ctx, o.tx.conn, c)
	if lost, ok := errors.AsType[*commitError](err); ok {
		err = g.db.recoverCommit(ctx, c, lost)
	}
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
