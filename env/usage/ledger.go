package usage

import (
	"context"
	"database/sql"
	"strconv"

	"lockcost/env"
	"lockcost/env/database"
)

type ledgerReader struct {
	owned bool
	db    *env.Ledger

	// PostgreSQL's commits from the first reading up to transaction ID nextXID.
	commits float64
	nextXID sql.NullInt64
}

func (l *ledgerReader) read(ctx context.Context) (env.Reading, error) {
	r := env.NewReading()
	r.Unknown[env.CPU] = env.NoCPU
	if l.db.Address.Engine == database.Postgres {
		return r, l.readPostgres(ctx, r)
	}
	return r, l.readMySQL(ctx, r)
}

func (l *ledgerReader) readMySQL(ctx context.Context, r env.Reading) error {
	status, err := database.QueryMap(ctx, l.db.DB, "SHOW GLOBAL STATUS WHERE Variable_name IN "+
		"('Bytes_received','Bytes_sent','Questions','Innodb_data_fsyncs','Binlog_group_commits')")
	if err != nil {
		return err
	}
	variables, err := database.QueryMap(ctx, l.db.DB,
		"SHOW GLOBAL VARIABLES WHERE Variable_name IN ('log_bin','sync_binlog')")
	if err != nil {
		return err
	}
	r.Parse(env.BytesIn, status["Bytes_received"])
	r.Parse(env.BytesOut, status["Bytes_sent"])
	r.Parse(env.Commands, status["Questions"])
	r.Parse(env.Fsyncs, status["Innodb_data_fsyncs"]) // includes the redo log
	// env/internal/assembly enables this counter. Reading it needs the PROCESS privilege.
	metrics, err := database.QueryMap(ctx, l.db.DB, "SELECT name, count FROM information_schema.innodb_metrics "+
		"WHERE name = 'trx_rw_commits' AND time_enabled IS NOT NULL")
	if n, found := metrics["trx_rw_commits"]; err == nil && found {
		r.Parse(env.Commits, n)
	}
	if variables["log_bin"] != "ON" || variables["sync_binlog"] == "0" {
		return nil
	}
	// With sync_binlog=1, MariaDB fsyncs the binary log once per group commit.
	groups, err := strconv.ParseFloat(status["Binlog_group_commits"], 64)
	if err == nil && variables["sync_binlog"] == "1" {
		r.Values[env.Fsyncs] += groups
	} else {
		delete(r.Values, env.Fsyncs)
		r.Unknown[env.Fsyncs] = "the server does not count binary log fsyncs"
	}
	return nil
}

// readPostgres avoids the pg_stat views: backends flush their statistics up to ten seconds
// late, and xact_commit includes reads. Transaction IDs are current, and only writes get one.
func (l *ledgerReader) readPostgres(ctx context.Context, r env.Reading) error {
	for _, c := range []env.Counter{env.BytesIn, env.BytesOut, env.Commands} {
		r.Unknown[c] = "not reported by PostgreSQL"
	}
	r.Unknown[env.Fsyncs] = "reported by PostgreSQL only after a delay"
	if !l.owned { // other applications' commits would be counted too
		return nil
	}
	const query = `SELECT next,
		(SELECT count(*) FROM generate_series($1::bigint, next - 1) AS id WHERE txid_status(id) = 'committed')
		FROM txid_snapshot_xmax(txid_current_snapshot()) AS next`
	var n float64
	if err := l.db.QueryRowContext(ctx, query, l.nextXID).Scan(&l.nextXID, &n); err != nil {
		return err
	}
	l.commits += n
	r.Values[env.Commits] = l.commits
	return nil
}
