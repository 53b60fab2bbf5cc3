package env

import (
	"context"
	"time"

	"lockcost/env/poll"
)

// LedgerReplica is a replica of the ledger. It is asynchronous at first.
type LedgerReplica struct {
	DSN, Primary string // data source names
	Replication

	waits bool // see WaitFor
}

// LedgerReplicaName is the name of its Node.
const LedgerReplicaName = "ledger-replica"

// WaitFor switches between Asynchronous and StrictlySynchronous, for a measurement. It does nothing if that is not a
// change, and is not safe for concurrent use.
func (r *LedgerReplica) WaitFor(ctx context.Context, wait bool) error {
	if wait == r.waits {
		return nil
	}
	mode := Asynchronous
	if wait {
		mode = StrictlySynchronous
	}
	if err := r.CatchUp(ctx); err != nil { // or the first commits would wait for the backlog too
		return err
	}
	err := r.SetMode(ctx, mode)
	if err == nil {
		r.waits = wait
	}
	return err
}

// Replication controls the replication between a ledger and its replica. Each engine has its own: see binlog.go and
// standby.go.
type Replication interface {
	// CatchUp waits until the replica has applied everything that the primary has committed.
	CatchUp(ctx context.Context) error
	// SetMode returns when commits wait for the replica as the mode says. The replica must be connected.
	SetMode(ctx context.Context, mode ReplicaMode) error
	// WaitingCommits returns how many commits are waiting for the replica now.
	WaitingCommits(ctx context.Context) (int, error)
	// Disconnect makes the replica lag: it receives no more transactions.
	Disconnect(ctx context.Context) error
	// Promote makes the replica a primary. Transactions that it has not applied may be lost.
	Promote(ctx context.Context) error
}

// ReplicaMode says whether the ledger's commits wait for its replica.
type ReplicaMode int

// The modes of a replica.
const (
	Asynchronous ReplicaMode = iota
	// Synchronous changes nothing but what turns the wait on: synchronous_standby_names in PostgreSQL, and
	// semi-synchronous replication in MariaDB and MySQL, which gives up after SemiSyncTimeout.
	Synchronous
	// StrictlySynchronous never gives up, and shows a commit to nobody while it waits. PostgreSQL is like that anyway,
	// and has no setting that keeps a client from canceling the wait.
	StrictlySynchronous
)

// SemiSyncTimeout is how long MariaDB and MySQL wait for a replica by default.
const SemiSyncTimeout = 10 * time.Second

// replicaTimeout bounds each wait for the ledger's replica.
const replicaTimeout = 20 * time.Second

// queryLedger logs in to a ledger, and reads one value.
func queryLedger(ctx context.Context, dsn, query string, value any) error {
	db, err := OpenLedger(dsn)
	if err != nil {
		return err
	}
	defer db.Close()
	return db.QueryRowContext(ctx, query).Scan(value)
}

// awaitLedger repeats a query until it returns true. If that takes too long, it returns otherwise.
func awaitLedger(ctx context.Context, dsn, query string, otherwise error) error {
	db, err := OpenLedger(dsn)
	if err != nil {
		return err
	}
	defer db.Close()
	return poll.Until(ctx, replicaTimeout, func() error {
		var done bool
		if err := db.QueryRowContext(ctx, query).Scan(&done); err != nil || done {
			return err
		}
		return otherwise
	})
}
