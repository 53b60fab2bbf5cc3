// Package ledger is the downstream system: orders and their charges in a MySQL
// or MariaDB database, and the guards that prevent charging an order twice, one
// in each file. It knows SQL but no locks: a token is a number that the caller
// passes in.
//
// All guards do the same job with transactions of the same form, so that only
// the guard makes a difference:
//
//	read the order; if it is unpaid: begin, mark it paid, insert the charge, commit
//
// Tables creates, fills, checks and drops the tables of a run. DB has one
// session's connections, and returns the guards.
package ledger

import (
	"context"
	"errors"
)

// Outcome is the result of a charge.
type Outcome int

// The outcomes. Only Charged has written anything.
const (
	Charged   Outcome = iota + 1
	Duplicate         // the order had been charged already
	Stale             // another holder has come since, so our token or version is old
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

// ErrUnknownOrder means that an order is not in the ledger: it was never
// created, or the tables belong to another run.
var ErrUnknownOrder = errors.New("no such order in the ledger")

// ErrUnresolved is returned by Charge if the reply to its COMMIT was lost and
// the ledger did not answer our question either. The order may have been
// charged or not. After any other error of Charge it was not charged.
var ErrUnresolved = errors.New("not known whether the order was charged")

// ErrNoToken is returned if a guard needs a fencing token and the lock came
// without one (token 0).
var ErrNoToken = errors.New("the lock came without a fencing token, which this guard needs")

// Order is an order as one holder read it. It has what the guard needs to
// recognize this holder's own retry.
type Order struct {
	ID      int64
	Paid    bool
	Version int64
	holder  uint64     // set by a guard with a fence: the reading that raised it
	attempt uint64     // identifies the one charge that may follow this reading
	tx      *rowLockTx // set by a guard that locks rows
}

// Guard reads and charges orders. It is safe for concurrent use.
type Guard interface {
	// Read returns the order. A guard with a fence raises it to token. It
	// returns ErrStale unless token is greater than the fence. Other guards
	// ignore token.
	Read(ctx context.Context, order int64, token uint64) (Order, error)
	// Charge pays o in one transaction. If the reply to the COMMIT is lost,
	// Charge asks the ledger whether it was executed, if necessary for a little
	// longer than ctx lasts. So an error means that the order was not charged,
	// or ErrUnresolved: we cannot know, because the ledger does not answer.
	Charge(ctx context.Context, o Order, token uint64) (Outcome, error)
}
