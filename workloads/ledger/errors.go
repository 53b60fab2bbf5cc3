package ledger

import (
	"cmp"
	"context"
	"errors"

	"lockcost/env/database"
	"lockcost/workloads/pool"
)

func isDeadlock(err error) bool     { return database.Classify(err) == database.Deadlock }
func isConnLost(err error) bool     { return database.Classify(err) == database.ConnectionLost }
func isReadOnly(err error) bool     { return database.Classify(err) == database.ReadOnly }
func isDuplicateKey(err error) bool { return database.Classify(err) == database.DuplicateKey }

// Kind returns a stable label under which to count err, or "" for nil.
func Kind(err error) string {
	switch {
	case err == nil:
		return ""
	case errors.Is(err, ErrStale):
		return "ledger-stale"
	case errors.Is(err, ErrClaimed):
		return "ledger-claimed"
	case errors.Is(err, ErrUnresolved):
		return "ledger-unresolved"
	case errors.Is(err, ErrTransactionLost):
		return "ledger-transaction-lost"
	case errors.Is(err, ErrUnknownOrder):
		return "ledger-unknown-order"
	case errors.Is(err, ErrNoToken):
		return "ledger-no-token"
	case errors.Is(err, context.Canceled):
		return "ledger-canceled"
	case errors.Is(err, pool.ErrTimeout):
		return "ledger-pool-timeout"
	case errors.Is(err, context.DeadlineExceeded):
		return "ledger-timeout"
	}
	return "ledger-" + string(cmp.Or(database.Classify(err), database.Other))
}

// IsTimeout reports whether err means that a statement, a row lock or a connection from the
// pool took too long. An unresolved commit is not a timeout, whatever caused it.
func IsTimeout(err error) bool {
	return !errors.Is(err, ErrUnresolved) && (errors.Is(err, pool.ErrTimeout) ||
		errors.Is(err, context.DeadlineExceeded) || database.Classify(err) == database.LockTimeout)
}

// errDuplicate is returned by write if the order has been charged already.
var errDuplicate = errors.New("the order has been charged already")

// isRejection reports whether err is a guard's decision, which leaves the connection
// usable.
func isRejection(err error) bool {
	return errors.Is(err, errDuplicate) || errors.Is(err, ErrStale) || errors.Is(err, ErrClaimed) ||
		errors.Is(err, ErrUnknownOrder)
}
