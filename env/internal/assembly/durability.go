package assembly

import "lockcost/env"

// ledgerDurability returns the statements that set the ledger's durability. They do not
// survive a restart.
func ledgerDurability(spec env.Spec) []string {
	switch {
	case spec.Durability == env.Strict:
		return []string{"SET GLOBAL innodb_flush_log_at_trx_commit=1", "SET GLOBAL sync_binlog=1"}
	case unsyncedLedger(spec):
		return []string{"SET GLOBAL innodb_flush_log_at_trx_commit=2", "SET GLOBAL sync_binlog=0", bufferedLog}
	}
	return nil
}

func unsyncedLedger(spec env.Spec) bool {
	return spec.Durability == env.Relaxed || spec.RelaxedLedger && spec.Durability != env.Strict
}

// ledgerOptions returns the options that make a MariaDB on a single CPU run one statement at a time.
//
// InnoDB opens a read view by spinning until every writer has published its transaction ID
// (trx_sys_t::snapshot_ids). Suppose that a writer is preempted just before it does so. With one thread per
// connection, the other threads then spin on the only CPU, which the writer needs, and all jobs stall for 100 to
// 400 ms. A ledger that syncs its commits gets no such options, because group commit needs concurrent statements.
func ledgerOptions(spec env.Spec) []string {
	if len(spec.Pin) != 1 || !unsyncedLedger(spec) {
		return nil
	}
	return []string{"--loose-thread-pool-size=1"} // MySQL has no thread pool; see ledger.sh
}

// bufferedLog turns off O_DIRECT for MariaDB's redo log. With O_DIRECT, a commit would wait for the disk even
// without a sync. MySQL and older versions of MariaDB do not have the variable.
const bufferedLog = "SET GLOBAL innodb_log_file_buffering=ON"
