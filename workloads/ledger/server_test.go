package ledger

import (
	"context"
	"fmt"
	"net/url"
	"os"
	"strings"
	"testing"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/workloads/lock/postgres"
)

// server is a database that all tests share, each under its own table prefix.
type server struct {
	service *env.ServerKind
	url     url.URL // set once started

	connectionID string // selects the ID of the current connection
	running      string // selects the IDs of connections executing a statement LIKE ?
	kill         string // format that terminates a connection by ID
	lockTimeout  string // DSN parameter for a short lock wait timeout
	variant      string // DSN parameter that changes how UPDATE reports a conflict
}

var (
	mysqlServer = &server{
		connectionID: "SELECT CONNECTION_ID()",
		running:      "SELECT id FROM information_schema.processlist WHERE info LIKE ?",
		kill:         "KILL CONNECTION %d",
		lockTimeout:  "innodb_lock_wait_timeout=0",
		variant:      "clientFoundRows=true",
	}
	postgresServer = &server{
		service:      postgres.Servers,
		connectionID: "SELECT pg_backend_pid()",
		running:      "SELECT pid FROM pg_stat_activity WHERE state = 'active' AND query LIKE ?",
		kill:         "SELECT pg_terminate_backend(%d, 10000)",
		lockTimeout:  "lock_timeout=50",
		variant:      "default_transaction_isolation=serializable",
	}
	stopServers []func()
)

func TestMain(m *testing.M) {
	m.Run()
	for _, stop := range stopServers {
		stop()
	}
}

// forEachEngine runs test with fresh tables on each engine, at its default isolation level.
func forEachEngine(t *testing.T, test func(*testing.T, *fixture)) {
	t.Run("mysql", func(t *testing.T) { test(t, newFixture(t, mysqlServer)) })
	t.Run("postgres", func(t *testing.T) { test(t, newFixture(t, postgresServer)) })
}

func (s *server) start(t *testing.T) {
	t.Helper()
	if s == postgresServer {
		envtest.Long(t)
	}
	if s.url.Host != "" {
		return
	}
	spec := env.Spec{NoRedis: true, Ledger: true, LedgerService: s.service, RelaxedLedger: true}
	dsn := processtest.Start(packageScope{t}, spec).Ledger
	if s == mysqlServer {
		dsn = "mysql://" + strings.NewReplacer("tcp(", "", ")", "").Replace(dsn)
	}
	u, err := url.Parse(dsn)
	if err != nil {
		t.Fatal(err)
	}
	s.url = *u
}

func (s *server) editDSN(edit func(*url.URL)) string {
	u := s.url
	edit(&u)
	return u.String()
}

func (s *server) dsnWith(parameter string) string {
	return s.editDSN(func(u *url.URL) { u.RawQuery = parameter })
}

// packageScope defers a test's cleanups until all tests have run.
type packageScope struct{ testing.TB }

func (packageScope) Context() context.Context { return context.Background() }
func (packageScope) Cleanup(f func())         { stopServers = append(stopServers, f) }
func (packageScope) Error(args ...any)        { fmt.Fprintln(os.Stderr, args...) }
