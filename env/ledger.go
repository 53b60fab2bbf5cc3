package env

import (
	"context"
	"database/sql"
	"fmt"
	"slices"

	"lockcost/env/database"
)

// adminSQL holds an engine's administrative statements.
type adminSQL struct {
	product string
	// settings is a query for the server's version and for the settings that affect a commit's cost and
	// durability.
	settings     string
	sync, noSync string // turn the fsync on commit on and off; PostgreSQL must then reload its settings
}

var ledgerAdmin = map[database.Engine]adminSQL{
	database.MySQL: {
		product: "MySQL",
		settings: `SHOW GLOBAL VARIABLES WHERE Variable_name IN ('version',
			'innodb_flush_log_at_trx_commit', 'sync_binlog', 'log_bin', 'innodb_flush_method', 'thread_handling',
			'innodb_log_file_buffering', 'innodb_buffer_pool_size', 'transaction_isolation', 'tx_isolation')`,
		sync:   "SET GLOBAL innodb_flush_log_at_trx_commit=1, GLOBAL sync_binlog=1",
		noSync: "SET GLOBAL innodb_flush_log_at_trx_commit=2, GLOBAL sync_binlog=0",
	},
	database.Postgres: {
		product: "PostgreSQL",
		// pg_settings omits what the user may not read.
		settings: `SELECT 'version', split_part(current_setting('server_version'), ' ', 1) UNION ALL
			SELECT name, current_setting(name) FROM pg_settings
			WHERE setting <> '' AND name IN ('fsync', 'synchronous_commit',
			'synchronous_standby_names', 'wal_sync_method', 'shared_buffers', 'transaction_isolation')`,
		sync:   "ALTER SYSTEM SET synchronous_commit = on",
		noSync: "ALTER SYSTEM SET synchronous_commit = off",
	},
}

// Ledger is an administrative connection to the ledger, not meant for measured work.
type Ledger struct {
	*sql.DB
	Address database.Address
}

// OpenLedger parses dsn. It connects on first use.
func OpenLedger(dsn string) (*Ledger, error) {
	address, err := database.Parse(dsn)
	if err != nil {
		return nil, err
	}
	db, err := address.Open(database.Options{Timeout: adminTimeout})
	if err != nil {
		return nil, err
	}
	db.SetMaxOpenConns(1)
	return &Ledger{db, address}, nil
}

// ExecLedger logs in to a ledger and executes the statements, if any.
func ExecLedger(ctx context.Context, dsn string, statements ...string) error {
	db, err := OpenLedger(dsn)
	if err != nil {
		return err
	}
	defer db.Close()
	if err := db.PingContext(ctx); err != nil {
		return err
	}
	for _, s := range statements {
		if _, err := db.ExecContext(ctx, s); err != nil {
			return fmt.Errorf("%.40s: %w", s, err) // the rest may contain a password
		}
	}
	return nil
}

// ledgerSettings returns a ledger's settings, and the statements for its engine.
func ledgerSettings(ctx context.Context, dsn string) (adminSQL, map[string]string, error) {
	db, err := OpenLedger(dsn)
	if err != nil {
		return adminSQL{}, nil, err
	}
	defer db.Close()
	admin := ledgerAdmin[db.Address.Engine]
	settings, err := database.QueryMap(ctx, db.DB, admin.settings)
	return admin, settings, err
}

// CommitMode describes whether a ledger fsyncs a commit before acknowledging it.
type CommitMode string

// The commit modes.
const (
	CommitSynced          CommitMode = "synced"
	CommitNotSynced       CommitMode = "not synced"
	CommitBinlogNotSynced CommitMode = "synced without its binary log"
)

// CommitModeOf derives the mode from the ledger's settings as Inspect returns them.
func CommitModeOf(settings map[string]string) CommitMode {
	innodb := slices.Contains([]string{"1", "3"}, settings["innodb_flush_log_at_trx_commit"])
	postgres := settings["fsync"] == "on" && settings["synchronous_commit"] != "off"
	switch {
	case !innodb && !postgres:
		return CommitNotSynced
	case settings["log_bin"] == "ON" && settings["sync_binlog"] != "1":
		return CommitBinlogNotSynced
	}
	return CommitSynced
}
