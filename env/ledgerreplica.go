package env

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"strings"
)

// LedgerReplica is an asynchronous replica of a MySQL or MariaDB ledger. Its fields are data
// source names.
type LedgerReplica struct {
	DSN, Primary string
}

// replicationSQL holds the replication statements that differ between MariaDB and MySQL.
type replicationSQL struct{ position, follow, wait string }

var (
	mariaDBReplication = replicationSQL{
		position: "SHOW MASTER STATUS",
		follow: "CHANGE MASTER TO MASTER_HOST='%s', MASTER_PORT=%s, MASTER_USER='%s', MASTER_PASSWORD='%s', " +
			"MASTER_LOG_FILE='%s', MASTER_LOG_POS=%d, MASTER_USE_GTID=no, MASTER_SSL=0",
		wait: "SELECT MASTER_POS_WAIT(?, ?, ?)",
	}
	mySQLReplication = replicationSQL{
		position: "SHOW BINARY LOG STATUS",
		follow: "CHANGE REPLICATION SOURCE TO SOURCE_HOST='%s', SOURCE_PORT=%s, SOURCE_USER='%s', SOURCE_PASSWORD='%s', " +
			"SOURCE_LOG_FILE='%s', SOURCE_LOG_POS=%d, GET_SOURCE_PUBLIC_KEY=1",
		wait: "SELECT SOURCE_POS_WAIT(?, ?, ?)",
	}
)

// binlogPosition is the end of the primary's binary log.
type binlogPosition struct {
	replicationSQL
	file   string
	offset int64
}

func (r *LedgerReplica) primaryPosition(ctx context.Context) (p binlogPosition, err error) {
	db, err := OpenLedger(r.Primary)
	if err != nil {
		return p, err
	}
	defer db.Close()
	var version string
	if err := db.QueryRowContext(ctx, "SELECT VERSION()").Scan(&version); err != nil {
		return p, err
	}
	p.replicationSQL = mariaDBReplication
	if !strings.Contains(version, "MariaDB") {
		p.replicationSQL = mySQLReplication
	}
	if strings.HasPrefix(version, "8.0.") || strings.HasPrefix(version, "8.1.") { // MySQL 8.2 has renamed it
		p.position = mariaDBReplication.position
	}
	if err := p.read(ctx, db); err != nil {
		return p, fmt.Errorf("%s: %w", p.position, err)
	}
	return p, nil
}

// read takes the first two columns of the server's reply. How many follow depends on its version.
func (p *binlogPosition) read(ctx context.Context, db *Ledger) error {
	rows, err := db.QueryContext(ctx, p.position)
	if err != nil {
		return err
	}
	defer rows.Close()
	names, err := rows.Columns()
	if err != nil || !rows.Next() {
		return cmp.Or(err, rows.Err(), sql.ErrNoRows)
	}
	columns := []any{&p.file, &p.offset}
	for len(columns) < len(names) {
		columns = append(columns, new(any))
	}
	return rows.Scan(columns...)
}

// Follow starts the replication at the end of the primary's binary log, so both servers must
// have the same data.
func (r *LedgerReplica) Follow(ctx context.Context, host, port, user, password string) error {
	p, err := r.primaryPosition(ctx)
	if err != nil {
		return err
	}
	return ExecLedger(ctx, r.DSN, fmt.Sprintf(p.follow, host, port, user, password, p.file, p.offset),
		"START REPLICA")
}

// CatchUp waits until the replica has applied everything that the primary has committed.
func (r *LedgerReplica) CatchUp(ctx context.Context) error {
	p, err := r.primaryPosition(ctx)
	if err != nil {
		return err
	}
	db, err := OpenLedger(r.DSN)
	if err != nil {
		return err
	}
	defer db.Close()
	const attempts = 20
	for range attempts { // each attempt is shorter than the connection's timeout
		var events sql.NullInt64 // NULL if the replication is stopped, -1 after the timeout
		if err := db.QueryRowContext(ctx, p.wait, p.file, p.offset, 1).Scan(&events); err != nil {
			return err
		}
		if events.Valid && events.Int64 >= 0 {
			return nil
		}
	}
	return fmt.Errorf("the ledger's replica did not reach %s:%d", p.file, p.offset)
}

// Disconnect makes the replica lag: it receives no more transactions.
func (r *LedgerReplica) Disconnect(ctx context.Context) error {
	return ExecLedger(ctx, r.DSN, "STOP REPLICA IO_THREAD")
}

// Promote makes the replica a primary. Transactions that it has not applied are lost.
func (r *LedgerReplica) Promote(ctx context.Context) error {
	return ExecLedger(ctx, r.DSN, "STOP REPLICA", "RESET REPLICA ALL")
}
