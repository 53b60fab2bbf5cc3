package assembly

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"

	"lockcost/env"

	"github.com/go-sql-driver/mysql"
)

const database = "lockcost" // also the name of its user

// startLedger starts the ledger, if the stack has one.
func (b *builder) startLedger(ctx context.Context) error {
	if b.ledger == nil {
		return nil
	}
	password := rand.Text()
	if b.ledger.service != nil {
		return b.startPostgresLedger(ctx, password)
	}
	dsn := func(srv *server) string { return fmt.Sprintf("%s:%s@tcp(%s)/%[1]s", database, password, srv.Addr) }
	b.ledgerDSN = dsn(b.ledger)
	servers := []*server{b.ledger}
	if b.ledgerReplica != nil {
		servers = append(servers, b.ledgerReplica)
	}
	// The settings are reapplied after every restart. The last one enables the commit counter
	// that env/usage reads.
	settings := append(ledgerDurability(b.spec), "SET GLOBAL innodb_monitor_enable='trx_rw_commits'")
	for _, srv := range servers {
		srv.ready = func(ctx context.Context) error { return ping(ctx, dsn(srv), settings...) }
	}
	err := b.launchAll(ctx, servers, func(*server) string { return initSQL(password) })
	if err != nil || b.ledgerReplica == nil {
		return err
	}
	b.replication = &env.LedgerReplica{DSN: dsn(b.ledgerReplica), Primary: b.ledgerDSN}
	return b.replication.Follow(ctx, b.ledger.Addr, database, password)
}

func (b *builder) startPostgresLedger(ctx context.Context, password string) error {
	service := b.ledger.service
	settings := env.Ensemble{Secret: password, Durability: b.spec.Durability}
	if b.spec.RelaxedLedger && settings.Durability == "" {
		settings.Durability = env.Relaxed
	}
	b.ledgerDSN = fmt.Sprintf("postgres://%s:%s@%s/postgres?sslmode=disable", service.User, password, b.ledger.Addr)
	b.ledger.ready = func(ctx context.Context) error { return ping(ctx, b.ledgerDSN) }
	return b.launch(ctx, b.ledger, service.Config(b.ledger.Instance, settings))
}

// initSQL creates the database and its user, who needs all privileges for fault injection.
// --init-file requires one statement per line.
func initSQL(password string) string {
	return fmt.Sprintf(`CREATE DATABASE %[1]s;
CREATE USER '%[1]s'@'%%' IDENTIFIED BY '%[2]s';
GRANT ALL ON *.* TO '%[1]s'@'%%' WITH GRANT OPTION;
`, database, password)
}

// errUnknownVariable matches ER_UNKNOWN_SYSTEM_VARIABLE.
var errUnknownVariable = &mysql.MySQLError{Number: 1193}

// ping logs in to the ledger and executes the statements.
func ping(ctx context.Context, dsn string, statements ...string) error {
	db, err := env.OpenLedger(dsn)
	if err != nil {
		return err
	}
	defer db.Close()
	if err := db.PingContext(ctx); err != nil {
		return err
	}
	for _, s := range statements {
		_, err := db.ExecContext(ctx, s)
		if s == bufferedLog && errors.Is(err, errUnknownVariable) {
			continue
		}
		if err != nil {
			return fmt.Errorf("%s: %w", s, err)
		}
	}
	return nil
}
