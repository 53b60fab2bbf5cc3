package usage

import (
	"context"
	"database/sql"
	"strings"

	"lockcost/env"
)

// ledgerStatus lists the status variables that we read. In MySQL and MariaDB,
// Innodb_data_fsyncs includes the syncs of the redo log. With sync_binlog=1,
// MariaDB also syncs its binary log once for each group of commits.
var ledgerStatus = []string{"Bytes_received", "Bytes_sent", "Questions", "Innodb_data_fsyncs", "Binlog_group_commits"}

// ledger is a server of the MySQL family.
type ledger struct {
	db  *sql.DB
	err error // why db is nil
}

func newLedger(dsn string) *ledger {
	db, err := env.OpenLedger(dsn)
	if err != nil {
		return &ledger{err: err}
	}
	db.SetMaxOpenConns(1)
	return &ledger{db: db}
}

func (l *ledger) close() error {
	if l.db == nil {
		return nil
	}
	return l.db.Close()
}

func (l *ledger) read(ctx context.Context) (env.Reading, error) {
	if l.err != nil {
		return env.Reading{}, l.err
	}
	status, err := env.QueryMap(ctx, l.db, "SHOW GLOBAL STATUS WHERE Variable_name IN ('"+
		strings.Join(ledgerStatus, "','")+"')")
	if err != nil {
		return env.Reading{}, err
	}
	variables, err := env.QueryMap(ctx, l.db,
		"SHOW GLOBAL VARIABLES WHERE Variable_name IN ('log_bin','sync_binlog','version')")
	if err != nil {
		return env.Reading{}, err
	}
	r := env.NewReading()
	r.Parse(env.BytesIn, status["Bytes_received"])
	r.Parse(env.BytesOut, status["Bytes_sent"])
	r.Parse(env.Commands, status["Questions"])
	r.Parse(env.Fsyncs, status["Innodb_data_fsyncs"])
	// env/assembly enables this counter. Reading it needs extra rights.
	commits, err := env.QueryMap(ctx, l.db, "SELECT name, count FROM information_schema.innodb_metrics WHERE name = "+
		"'trx_rw_commits' AND time_enabled IS NOT NULL")
	if n, found := commits["trx_rw_commits"]; err == nil && found {
		r.Parse(env.Commits, n)
	}
	r.Unknown[env.CPU] = env.NoCPU
	if variables["log_bin"] == "ON" && variables["sync_binlog"] != "0" {
		binlog := env.NewReading()
		binlog.Parse(env.Fsyncs, status["Binlog_group_commits"])
		if _, known := binlog.Values[env.Fsyncs]; known && variables["sync_binlog"] == "1" {
			r.Values[env.Fsyncs] += binlog.Values[env.Fsyncs]
		} else {
			delete(r.Values, env.Fsyncs)
			r.Unknown[env.Fsyncs] = "this server does not count those of its binary log"
		}
	}
	return r, nil
}
