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

// ledgerBudget returns the connections that a load may have to the ledger, whose limit is the same with both engines.
func ledgerBudget() env.Budget {
	const closing = 50 // the server still counts those of the previous pool for a moment
	return env.Budget{
		Connections: maxConnections - closing,
		Reason:      "the ledger that lockcost starts has no more; lower --rate or --hold",
	}
}

// allocateLedger allocates the ledger and its replica, if it has one. PostgreSQL ignores the options.
func (b *builder) allocateLedger() {
	inst := env.Instance{Name: "ledger", Options: ledgerOptions(b.spec)}
	if b.spec.LedgerReplica {
		inst.Options = append(inst.Options, "--server-id=1", "--log-bin=binlog")
	}
	b.ledger = b.allocate(inst, env.KindLedger, b.spec.LedgerService)
	if b.spec.LedgerReplica {
		inst := env.Instance{Name: env.LedgerReplicaName, Options: []string{"--server-id=2", "--relay-log=relay"}}
		b.ledgerReplica = b.allocate(inst, env.KindLedger, b.spec.LedgerService)
	}
}

// startLedgerLink starts the proxy through which the ledger's replica reaches its primary, if it needs one. Its first
// route only serves the calibration, because Redis answers a probe without a login.
func (b *builder) startLedgerLink(ctx context.Context) error {
	if b.spec.LedgerReplicaRTT == 0 {
		return nil
	}
	b.ledgerLink = &delayedLink{router: b.newRouter("the ledger's replica", b.spec.Pin)}
	b.ledgerLink.add("", b.primaries[0])
	b.ledgerLink.add("", b.ledger)
	return b.ledgerLink.start(ctx)
}

// ledgerUpstream returns the address at which the ledger's replica reaches its primary.
func (b *builder) ledgerUpstream() string {
	if b.ledgerLink == nil {
		return b.ledger.Addr
	}
	return b.ledgerLink.Address("", b.ledger.Name)
}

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
	// The settings are reapplied after every restart. The first enables the commit counter that
	// env/usage reads.
	settings := append([]string{"SET GLOBAL innodb_monitor_enable='trx_rw_commits'"}, ledgerDurability(b.spec)...)
	for _, srv := range servers {
		srv.ready = func(ctx context.Context) error {
			if err := env.ExecLedger(ctx, dsn(srv), settings...); !errors.Is(err, errUnknownVariable) {
				return err
			}
			return nil // only the last setting can be unknown: see bufferedLog
		}
	}
	err := b.launchAll(ctx, servers, func(*server) string { return initSQL(password) })
	if err != nil || b.ledgerReplica == nil {
		return err
	}
	b.replication, err = env.FollowBinlog(ctx, b.ledgerDSN, dsn(b.ledgerReplica), b.ledgerUpstream(), database, password)
	return err
}

func (b *builder) startPostgresLedger(ctx context.Context, password string) (err error) {
	service := b.ledger.service
	settings := env.Ensemble{Secret: password, Durability: b.spec.Durability}
	if b.spec.RelaxedLedger && settings.Durability == "" {
		settings.Durability = env.Relaxed
	}
	dsn := func(srv *server) string {
		return service.DSN(env.Access{Username: service.User, Password: password}, srv.Addr)
	}
	launch := func(srv *server) error {
		srv.ready = func(ctx context.Context) error { return env.ExecLedger(ctx, dsn(srv)) }
		return b.launchAll(ctx, []*server{srv}, func(*server) string { return service.Config(srv.Instance, settings) })
	}
	b.ledgerDSN = dsn(b.ledger)
	if err := launch(b.ledger); err != nil || b.ledgerReplica == nil {
		return err
	}
	b.ledgerReplica.Upstream = b.ledgerUpstream()
	if err := launch(b.ledgerReplica); err != nil { // it begins with a copy of the running primary
		return err
	}
	b.replication, err = env.AwaitStandby(ctx, b.ledgerDSN, dsn(b.ledgerReplica))
	return err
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
