package env

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"slices"
	"strings"
	"time"

	"lockcost/env/database"
)

// ledgerAdmin holds each engine's administrative statements.
var ledgerAdmin = map[database.Engine]struct {
	product string
	// settings lists version, datadir, and what affects a commit's cost and durability.
	settings     string
	sync, noSync string // turn the fsync on commit on and off
}{
	database.MySQL: {
		product: "MySQL",
		settings: `SHOW GLOBAL VARIABLES WHERE Variable_name IN ('version', 'datadir',
			'innodb_flush_log_at_trx_commit', 'sync_binlog', 'log_bin', 'innodb_flush_method', 'thread_handling',
			'innodb_log_file_buffering', 'innodb_buffer_pool_size', 'transaction_isolation', 'tx_isolation')`,
		sync:   "SET GLOBAL innodb_flush_log_at_trx_commit=1, GLOBAL sync_binlog=1",
		noSync: "SET GLOBAL innodb_flush_log_at_trx_commit=2, GLOBAL sync_binlog=0",
	},
	database.Postgres: {
		product: "PostgreSQL",
		// pg_settings omits what the user may not read.
		settings: `SELECT 'version', split_part(current_setting('server_version'), ' ', 1) UNION ALL
			SELECT replace(name, 'data_directory', 'datadir'), current_setting(name) FROM pg_settings
			WHERE setting <> '' AND name IN ('data_directory', 'fsync', 'synchronous_commit',
			'synchronous_standby_names', 'wal_sync_method', 'shared_buffers', 'transaction_isolation')`,
		sync:   "SET synchronous_commit = on",
		noSync: "SET synchronous_commit = off",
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

func inspectLedger(ctx context.Context, dsn string, n Node) (Server, error) {
	db, err := OpenLedger(dsn)
	if err != nil {
		return Server{}, err
	}
	defer db.Close()
	admin := ledgerAdmin[db.Address.Engine]
	settings, err := database.QueryMap(ctx, db.DB, admin.settings)
	if err != nil {
		return Server{}, err
	}
	v := Server{Kind: admin.product, Version: settings["version"], Settings: settings}
	if strings.Contains(v.Version, "MariaDB") {
		v.Kind = "MariaDB"
	}
	v.set("datadir_filesystem", n.Filesystem(settings["datadir"]))
	delete(settings, "datadir")
	delete(settings, "version")
	return v, nil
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

// SyncCommit measures how much an fsync adds to the median commit. It returns 0 if the
// ledger already syncs its commits, or if noise hides the difference. It changes the
// server's settings, so use it only on a ledger that lockcost started.
func SyncCommit(ctx context.Context, dsn string) (cost time.Duration, err error) {
	const minSamples, maxSamples, budget = 15, 50, 400 * time.Millisecond
	db, err := OpenLedger(dsn)
	if err != nil {
		return 0, err
	}
	defer db.Close()
	admin := ledgerAdmin[db.Address.Engine]
	settings, err := database.QueryMap(ctx, db.DB, admin.settings)
	if err != nil || CommitModeOf(settings) != CommitNotSynced {
		return 0, err
	}
	if err := db.execAll(ctx, "CREATE TABLE lockcost_sync (n INT)", "INSERT INTO lockcost_sync VALUES (0)"); err != nil {
		return 0, err
	}
	defer func() {
		err = errors.Join(err, db.execAll(context.WithoutCancel(ctx), admin.noSync, "DROP TABLE lockcost_sync"))
	}()
	commit := func(setting string, samples *[]time.Duration) error {
		if err := db.execAll(ctx, setting); err != nil {
			return err
		}
		start := time.Now()
		err := db.execAll(ctx, "UPDATE lockcost_sync SET n = n + 1")
		*samples = append(*samples, time.Since(start))
		return err
	}
	var synced, unsynced []time.Duration
	for start := time.Now(); len(synced) < minSamples || len(synced) < maxSamples && time.Since(start) < budget; {
		if err := cmp.Or(commit(admin.sync, &synced), commit(admin.noSync, &unsynced)); err != nil {
			return 0, err
		}
	}
	slices.Sort(synced)
	slices.Sort(unsynced)
	return max(0, synced[len(synced)/2]-unsynced[len(unsynced)/2]), nil
}

func (l *Ledger) execAll(ctx context.Context, statements ...string) error {
	for _, s := range statements {
		if _, err := l.ExecContext(ctx, s); err != nil {
			return err
		}
	}
	return nil
}
