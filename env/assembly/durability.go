package assembly

import "lockcost/env"

// redisDurability returns the configuration directives for d.
func redisDurability(d env.Durability) string {
	switch d {
	case env.Strict:
		return "appendonly yes\nappendfsync always\n"
	case env.Relaxed:
		return "appendonly no\n"
	}
	return ""
}

// ledgerDurability returns the statements that set the ledger's durability. They do not
// survive a restart.
func ledgerDurability(spec env.Spec) []string {
	switch {
	case spec.Durability == env.Strict:
		return []string{"SET GLOBAL innodb_flush_log_at_trx_commit=1", "SET GLOBAL sync_binlog=1"}
	case spec.Durability == env.Relaxed || spec.RelaxedLedger:
		return []string{"SET GLOBAL innodb_flush_log_at_trx_commit=2", "SET GLOBAL sync_binlog=0", bufferedLog}
	}
	return nil
}

// bufferedLog turns off O_DIRECT for MariaDB's redo log, with which a commit would wait for
// the disk even without a sync. MySQL and older versions do not have the variable.
const bufferedLog = "SET GLOBAL innodb_log_file_buffering=ON"
