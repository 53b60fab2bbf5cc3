// Package ledger stores orders and their charges in MySQL, MariaDB or PostgreSQL, and
// implements the guards against duplicate charges. It knows nothing about
// locks: a fencing token is a number that the caller passes in.
//
// All guards run the same job, so that their costs are comparable:
//
//	read the order; if it is unpaid: begin, mark it paid, insert the charge, commit
//
// Tables creates, seeds, audits and drops the tables of a run. DB is a connection pool and
// provides the guards.
package ledger

import (
	"context"
	"database/sql"
	"errors"
)

// Outcome is the result of a charge.
type Outcome int

// The outcomes. Only Charged has written anything.
const (
	Charged   Outcome = iota + 1
	Duplicate         // the order had been charged already
	Stale             // another holder has superseded this token or version
)

// String returns the outcome in lower case.
func (o Outcome) String() string {
	switch o {
	case Charged:
		return "charged"
	case Duplicate:
		return "duplicate"
	case Stale:
		return "stale"
	}
	return "no outcome"
}

// ErrStale is returned by Read if another holder has read the order with a
// token that is at least as new as ours.
var ErrStale = errors.New("token is stale: another holder has read the order since")

// ErrClaimed is returned by Read while another job's claim on the order is pending.
var ErrClaimed = errors.New("another job has claimed the order")

// ErrUnknownOrder means that an order is not in the ledger: it was never
// created, or the tables belong to another run.
var ErrUnknownOrder = errors.New("no such order in the ledger")

// ErrUnresolved is returned by Charge if its COMMIT was not acknowledged and the outcome
// could not be read back. Any other error means that the order was not charged.
var ErrUnresolved = errors.New("commit outcome unknown")

// ErrTransactionLost means that the transaction that was open during the payment has ended without a commit. See
// WithoutFallback.
var ErrTransactionLost = errors.New("the transaction was lost")

// ErrNoToken is returned if a guard needs a fencing token and the lock came
// without one (token 0).
var ErrNoToken = errors.New("guard requires a fencing token, but the lock has none")

// Order is the result of Guard.Read, to be passed to Guard.Charge.
type Order struct {
	ID      int64
	Paid    bool
	Intent  string  // the ID of its payment intent, or "": see ReadingIntents
	version int64   // the number of its charges; see DB.Version
	spent   int64   // what the order's account has spent; see OnAccount
	holder  uint64  // identifies the Read that raised the fence
	attempt uint64  // identifies the charge across retries
	tx      *openTx // set by a guard whose transaction begins in Read
}

// Guard reads and charges orders. It is safe for concurrent use.
type Guard interface {
	// Read returns the order. A guard that checks fencing tokens raises the order's fence to token, or returns
	// ErrStale unless token is greater than the fence (see DB.Token). Other guards ignore token. If Read leaves a
	// transaction open, that ends with Charge, or when ctx is done.
	Read(ctx context.Context, order int64, token uint64) (Order, error)
	// Charge records the charge of o in one transaction. If the reply to COMMIT is lost, it reads the outcome
	// back, which may briefly outlast ctx. Any error other than ErrUnresolved means that the
	// order was not charged.
	Charge(ctx context.Context, o Order, token uint64) (Outcome, error)
}

// Absent is the Guard of a job without a ledger. Every order is unpaid, and a charge does
// nothing.
type Absent struct{}

// Read returns an unpaid order.
func (Absent) Read(_ context.Context, order int64, _ uint64) (Order, error) {
	return Order{ID: order}, nil
}

// Charge returns Charged.
func (Absent) Charge(context.Context, Order, uint64) (Outcome, error) { return Charged, nil }

// openTx is a transaction that Read has left open.
type openTx struct {
	conn *sql.Conn
	stop func() bool // detaches it from the context; false if already aborted
}
