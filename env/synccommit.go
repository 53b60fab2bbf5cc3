package env

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"time"
)

// SyncCommit alternates synced and unsynced commits.
const (
	maxSyncSamples = 50
	minSyncSamples = 15                     // enough if the disk is busy
	syncBudget     = 400 * time.Millisecond // stop early once minSyncSamples is reached
)

// SyncCommit measures the median latency that fsync would add to a commit. It returns 0 if
// the ledger already syncs, or if noise hides the difference. It changes global settings,
// so use it only on an owned ledger.
func SyncCommit(ctx context.Context, dsn string) (cost time.Duration, err error) {
	db, err := OpenLedger(dsn)
	if err != nil {
		return 0, err
	}
	defer db.Close()
	db.SetMaxOpenConns(1)
	var flush, binlog int
	if err := db.QueryRowContext(ctx, "SELECT @@GLOBAL.innodb_flush_log_at_trx_commit, @@GLOBAL.sync_binlog").Scan(&flush,
		&binlog); err != nil {
		return 0, err
	}
	if flush == 1 {
		return 0, nil
	}
	const table = "lockcost_sync"
	if err := execute(ctx, db, "CREATE TABLE "+table+" (n INT) ENGINE=InnoDB",
		"INSERT INTO "+table+" VALUES (0)"); err != nil {
		return 0, err
	}
	defer func() {
		err = errors.Join(err, execute(context.WithoutCancel(ctx), db, syncSettings(flush, binlog), "DROP TABLE "+table))
	}()
	var synced, unsynced []time.Duration
	commit := func(settings string, times *[]time.Duration) error {
		if err := execute(ctx, db, settings); err != nil {
			return err
		}
		start := time.Now()
		err := execute(ctx, db, "UPDATE "+table+" SET n = n + 1")
		*times = append(*times, time.Since(start))
		return err
	}
	for end := time.Now().Add(syncBudget); len(synced) < minSyncSamples || len(synced) < maxSyncSamples &&
		time.Now().Before(end); {
		if err := errors.Join(commit(syncSettings(1, 1), &synced),
			commit(syncSettings(flush, binlog), &unsynced)); err != nil {
			return 0, err
		}
	}
	slices.Sort(synced)
	slices.Sort(unsynced)
	return max(0, synced[len(synced)/2]-unsynced[len(unsynced)/2]), nil
}

// syncSettings returns the statement that sets how the ledger syncs its log and its
// binary log.
func syncSettings(flush, binlog int) string {
	return fmt.Sprintf("SET GLOBAL innodb_flush_log_at_trx_commit=%d, GLOBAL sync_binlog=%d", flush, binlog)
}

func execute(ctx context.Context, db *sql.DB, statements ...string) error {
	for _, s := range statements {
		if _, err := db.ExecContext(ctx, s); err != nil {
			return err
		}
	}
	return nil
}
