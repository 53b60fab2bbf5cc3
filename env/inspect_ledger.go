package env

import (
	"context"
	"database/sql"
	"path/filepath"
	"strconv"
	"strings"
)

// ledgerSettings are the variables that decide what a commit costs and what it
// survives. MariaDB before 11.1 calls transaction_isolation tx_isolation.
var ledgerSettings = []string{
	"innodb_flush_log_at_trx_commit", "sync_binlog", "log_bin", "innodb_flush_method",
	"innodb_log_file_buffering", "innodb_buffer_pool_size", "transaction_isolation", "tx_isolation", "datadir",
}

func inspectLedger(ctx context.Context, dsn string, n Node) (v Server, err error) {
	db, err := OpenLedger(dsn)
	if err != nil {
		return v, err
	}
	defer db.Close()
	if err := db.QueryRowContext(ctx, "SELECT VERSION()").Scan(&v.Version); err != nil {
		return v, err
	}
	v.Kind = "MySQL"
	if strings.Contains(v.Version, "MariaDB") {
		v.Kind = "MariaDB"
	}
	v.Settings, err = QueryMap(ctx, db, "SHOW GLOBAL VARIABLES WHERE Variable_name IN ('"+
		strings.Join(ledgerSettings, "','")+"')")
	if err != nil {
		return v, err
	}
	if on := n.Filesystem(v.Settings["datadir"]); on != "" {
		v.Settings["datadir_filesystem"] = on
	}
	delete(v.Settings, "datadir") // the path itself does not matter
	return v, nil
}

// Filesystem names the file system of one of the node's directories; "" if unknown.
func (n Node) Filesystem(dir string) string {
	switch {
	case n.PID == 0 || dir == "": // perhaps on another machine
		return ""
	case n.Container != "": // a container has its own directories
		return Filesystem(filepath.Join("/proc", strconv.Itoa(n.PID), "root", dir))
	}
	return Filesystem(dir)
}

// QueryMap runs a statement whose rows are names and values.
func QueryMap(ctx context.Context, db *sql.DB, statement string) (map[string]string, error) {
	rows, err := db.QueryContext(ctx, statement)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	found := map[string]string{}
	for rows.Next() {
		var name, value string
		if err := rows.Scan(&name, &value); err != nil {
			return nil, err
		}
		found[name] = value
	}
	return found, rows.Err()
}
