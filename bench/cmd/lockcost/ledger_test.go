package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/database"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/results/safety"
	"lockcost/workloads/lock/postgres"
)

// ledgerPair is a ledger with an asynchronous replica. Its fields are data source names.
type ledgerPair struct {
	primary, replica string // for an administrator
	user             string // of the primary, for lockcost
	// The statements that make the primary read-only, stop the replication, and promote the replica.
	demote, disconnect, promote []string
	catchUp                     func()
}

func forEachLedger(t *testing.T, test func(*testing.T, ledgerPair)) {
	envtest.Long(t)
	t.Run("mysql", func(t *testing.T) { test(t, mysqlPair(t)) })
	t.Run("postgres", func(t *testing.T) { test(t, postgresPair(t)) })
}

func mysqlPair(t *testing.T) ledgerPair {
	s := processtest.Start(t, env.Spec{NoRedis: true, Ledger: true, LedgerReplica: true, RelaxedLedger: true})
	p := ledgerPair{
		primary: s.Ledger, replica: s.LedgerReplica.DSN,
		user:   "mysql://app:secret@" + addrOf(t, s.Ledger) + "/lockcost", // read_only exempts an administrator
		demote: []string{"SET GLOBAL read_only = 1"}, disconnect: []string{"STOP REPLICA IO_THREAD"},
		promote: []string{"STOP REPLICA"},
		catchUp: func() {
			if err := s.LedgerReplica.CatchUp(t.Context()); err != nil {
				t.Fatal(err)
			}
		},
	}
	execSQL(t, p.primary, "CREATE USER app IDENTIFIED BY 'secret'",
		"GRANT SELECT, INSERT, UPDATE, CREATE, DROP ON lockcost.* TO app")
	p.catchUp()
	return p
}

// startPostgres starts a server that asks for no password, and returns its data source name.
func startPostgres(t *testing.T) string {
	s := processtest.Start(t, env.Spec{NoRedis: true, Ledger: true, LedgerService: postgres.Servers, RelaxedLedger: true})
	return withoutPassword(t, s.Ledger)
}

// withoutPassword makes a PostgreSQL server trust every login, and returns its new data source name.
func withoutPassword(t *testing.T, dsn string) string {
	execSQL(t, dsn, "COPY (VALUES ('host all all 127.0.0.1/32 trust'), ('host replication all 127.0.0.1/32 trust')) "+
		"TO '"+querySQL(t, dsn, "SHOW hba_file")+"'", "SELECT pg_reload_conf()")
	dsn = "postgres://lockcost@" + addrOf(t, dsn) + "/postgres?sslmode=disable"
	envtest.Eventually(t, "login without a password", func() error { return env.ExecLedger(t.Context(), dsn) })
	return dsn
}

func postgresPair(t *testing.T) ledgerPair {
	s := processtest.Start(t, env.Spec{
		NoRedis: true, Ledger: true, LedgerService: postgres.Servers, LedgerReplica: true, RelaxedLedger: true,
	})
	primary := withoutPassword(t, s.Ledger)
	return ledgerPair{
		primary: primary, user: primary, replica: withoutPassword(t, s.LedgerReplica.DSN),
		demote:     []string{"ALTER SYSTEM SET default_transaction_read_only = on", "SELECT pg_reload_conf()"},
		disconnect: []string{"ALTER SYSTEM SET primary_conninfo = ''", "SELECT pg_reload_conf()"},
		promote:    []string{"SELECT pg_promote()"},
		catchUp:    func() { must(0, s.LedgerReplica.CatchUp(t.Context()))(t) },
	}
}

// sharedDir returns a directory with a short name, in which a server can write as another user.
func sharedDir(t *testing.T) string {
	dir := must(os.MkdirTemp("", "ledger"))(t) // t.TempDir is private to its user
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	if err := os.Chmod(dir, 0o777); err != nil {
		t.Fatal(err)
	}
	return dir
}

func addrOf(t *testing.T, dsn string) string { return must(database.Parse(dsn))(t).Addr }

func portOf(t *testing.T, dsn string) string { return strings.TrimPrefix(addrOf(t, dsn), "127.0.0.1:") }

func withAddr(t *testing.T, dsn, addr string) string {
	u := must(url.Parse(dsn))(t)
	u.Host = addr
	return u.String()
}

func execSQL(t *testing.T, dsn string, statements ...string) {
	t.Helper()
	if err := env.ExecLedger(t.Context(), dsn, statements...); err != nil {
		t.Fatal(err)
	}
}

func trySQL(ctx context.Context, dsn, query string) (value string, err error) {
	db, err := env.OpenLedger(dsn)
	if err != nil {
		return "", err
	}
	defer db.Close()
	err = db.QueryRowContext(ctx, query).Scan(&value)
	return value, err
}

func querySQL(t *testing.T, dsn, query string) string {
	t.Helper()
	return must(trySQL(t.Context(), dsn, query))(t)
}

// awaitSQL waits until a query returns true.
func awaitSQL(t *testing.T, dsn, query string) {
	t.Helper()
	envtest.Eventually(t, query, func() error {
		if value, err := trySQL(t.Context(), dsn, query); value != "true" && value != "1" {
			return cmp.Or(err, errors.New("false"))
		}
		return nil
	})
}

const ourTables = " FROM information_schema.tables WHERE table_name LIKE 'lockcost%'"

func checkNoTables(t *testing.T, dsn string) {
	t.Helper()
	if n := querySQL(t, dsn, "SELECT COUNT(*)"+ourTables); n != "0" {
		t.Errorf("%s has %s tables, want none", addrOf(t, dsn), n)
	}
}

// awaitCharges waits until the primary has recorded n more charges.
func (p ledgerPair) awaitCharges(t *testing.T, n int) {
	t.Helper()
	awaitSQL(t, p.primary, "SELECT COUNT(*) = 6"+ourTables)
	table := querySQL(t, p.primary, "SELECT MIN(table_name)"+ourTables+" AND table_name LIKE '%charges'")
	before := querySQL(t, p.primary, "SELECT COUNT(*) FROM "+table)
	awaitSQL(t, p.primary, fmt.Sprintf("SELECT COUNT(*) >= %s + %d FROM %s", before, n, table))
}

// endpoint returns the data source name of an HAProxy that leads to the primary. After move, new
// connections go to the replica and old ones stay, as when a DNS name changes.
func (p ledgerPair) endpoint(t *testing.T) (dsn string, move func()) {
	socket := filepath.Join(sharedDir(t), "admin")
	addr := processtest.Serve(t, "haproxy", "haproxy", fmt.Sprintf(`global
  maxconn 400
  stats socket %s level admin
listen ledger
  bind 127.0.0.1:{port}
  server old %s
  server new %s backup
`, socket, addrOf(t, p.primary), addrOf(t, p.replica)), "-db", "-f", "server.conf")
	return withAddr(t, p.user, addr), func() {
		conn := must(net.Dial("unix", socket))(t)
		defer conn.Close()
		fmt.Fprintln(conn, "disable server ledger/old")
		must(conn.Read(make([]byte, 1)))(t)
	}
}

// startRun starts a short run. Its function waits for it, checks the exit status and returns the summary.
func startRun(t *testing.T, args ...string) (wait func(statuses ...int) string) {
	var status int
	var stdout, stderr string
	done := make(chan struct{})
	args = append([]string{
		"run", "--out", t.TempDir(), "--quiet", "--paths=setnx", "--rate=100", "--max-connections=32", "--op-timeout=5s",
		"--ttl=30s", "--warmup=100ms", "--duration=500ms", "--rounds=5",
	}, args...)
	go func() {
		defer close(done)
		status, stdout, stderr = call(t, args...)
	}()
	t.Cleanup(func() {
		<-done
		t.Logf("\n%s%s", stderr, stdout)
	})
	return func(statuses ...int) string {
		t.Helper()
		<-done
		if !slices.Contains(statuses, status) {
			t.Fatalf("exit status = %d, want one of %v", status, statuses)
		}
		return stdout
	}
}

// checkSays checks that text matches each pattern, wherever its lines were wrapped.
func checkSays(t *testing.T, text string, patterns ...string) {
	t.Helper()
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(strings.Join(strings.Fields(text), " ")) {
			t.Errorf("got %q, want it to match %q", text, pattern)
		}
	}
}

// movedToReplica returns a pattern for the sentence that names both writers.
func (p ledgerPair) movedToReplica(t *testing.T) string {
	return `ledger's address has led first to \S+:` + portOf(t, p.primary) + ` \(.*?\) and then to \S+:` +
		portOf(t, p.replica)
}

func TestRun_LedgerSwitchover(t *testing.T) {
	t.Parallel()
	forEachLedger(t, func(t *testing.T, p ledgerPair) {
		envtest.Weekly(t, "postgres")
		redis := processtest.Redis(t)
		dsn, move := p.endpoint(t)
		wait := startRun(t, "--redis", redis, "--ledger", dsn)
		p.awaitCharges(t, 80)
		execSQL(t, p.primary, p.demote...)
		time.Sleep(time.Second) // the outage
		p.catchUp()
		execSQL(t, p.replica, p.promote...)
		move()
		checkSays(t, wait(exitOK, exitInconclusive), `ledger refused writes for [1-9][\d.]*m?s`,
			p.movedToReplica(t), "lockcost clean")
		checkNoTables(t, p.replica)
		checkNoKeys(t, redis)
	})
}

// Behind a load balancer, a synchronous cluster such as Galera looks like one server whose name keeps changing.
func TestRun_LedgerHasSeveralWriters(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	envtest.Weekly(t)
	p := ledgerPair{primary: processtest.Start(t, env.Spec{NoRedis: true, Ledger: true, RelaxedLedger: true}).Ledger}
	wait := startRun(t, "--redis", processtest.Redis(t), "--ledger", p.primary, "--rounds=12")
	for _, id := range []string{"11", "12", "11"} {
		p.awaitCharges(t, 120) // more than a round has
		execSQL(t, p.primary, "SET GLOBAL server_id = "+id)
	}
	summary := wait(exitOK, exitInconclusive)
	checkSays(t, summary, `and then to .*server_id 11\).*server_id 12\), as after`, "lockcost clean")
	if n := strings.Count(summary, "--ledger."); n != 1 {
		t.Errorf("got %d pieces of advice about old writers, want 1", n)
	}
}

// The replica lags by several schedules, whose audits found all their charges.
func TestRun_LedgerLosesCharges(t *testing.T) {
	t.Parallel()
	forEachLedger(t, func(t *testing.T, p ledgerPair) {
		envtest.Weekly(t, "postgres")
		dsn, move := p.endpoint(t)
		wait := startRun(t, "--redis", processtest.Redis(t), "--ledger", dsn, "--rounds=10")
		p.awaitCharges(t, 10)
		p.catchUp()
		execSQL(t, p.replica, p.disconnect...)
		p.awaitCharges(t, 350)
		execSQL(t, p.replica, p.promote...)
		move() // the old writer stays writable
		checkSays(t, wait(exitViolation), `WRONG DATA: ([2-9]|1,?\d)\d\d acknowledged charges missing`,
			p.movedToReplica(t))
		checkNoTables(t, p.replica)
	})
}

func TestDrill_LedgerLosesCharges(t *testing.T) {
	t.Parallel()
	forEachLedger(t, func(t *testing.T, p ledgerPair) {
		envtest.Weekly(t, "postgres")
		s := processtest.Start(t, env.Spec{Replicas: 1})
		dsn, move := p.endpoint(t)
		d := startDrill(t, "--redis", processtest.HAProxy(t, s.Redis.Addrs()...), "--ledger", dsn, "--rate=50")
		d.awaitReady()
		p.catchUp()
		execSQL(t, p.replica, p.disconnect...)
		p.awaitCharges(t, 50)
		execSQL(t, p.replica, p.promote...)
		move()
		execSQL(t, p.primary, p.demote...)
		table := querySQL(t, p.primary, "SELECT MIN(table_name)"+ourTables+" AND table_name LIKE '%charges'")
		before := querySQL(t, p.replica, "SELECT COUNT(*) FROM "+table)
		awaitSQL(t, p.replica, "SELECT COUNT(*) > "+before+" FROM "+table) // the pool has reconnected
		redisDo(t, s.Redis.Primary, "failover")

		if lost := d.result(exitViolation).Paths[0].Events[safety.LostCharge]; lost < 25 {
			t.Errorf("got %d lost charges, want about 50", lost)
		}
		checkSays(t, d.stdout.String(), `ANOMALIES: the ledger, not Redis, lost \d+ acknowledged charges`,
			p.movedToReplica(t))
		checkNoTables(t, p.replica)
	})
}

func TestRun_LeftoversInSummary(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	p, redis := mysqlPair(t), processtest.Redis(t)
	wait := startRun(t, "--redis", redis, "--ledger", p.user, "--rounds=3")
	p.awaitCharges(t, 10)
	execSQL(t, p.primary, "REVOKE DROP ON lockcost.* FROM app")
	summary := wait(exitFailed)
	checkSays(t, summary, `the tables lockcost_\w{8}_\* and .* remain`)
	id := regexp.MustCompile("`lockcost\\s+clean\\s+(\\w+)`").FindStringSubmatch(summary)
	if id == nil {
		t.Fatal("the summary does not say how to remove them")
	}
	callDone(t, "clean", id[1], "--redis", redis, "--ledger", p.primary)
	checkNoTables(t, p.primary)
	checkNoKeys(t, redis)
}
