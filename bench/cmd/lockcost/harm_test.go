package main

import (
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"lockcost/env"
	"lockcost/env/database"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/workloads/ledger"
	"lockcost/workloads/lock/postgres"
)

// checkAllRefuse checks that every command that measures refuses a ledger, and leaves no table and no key.
func checkAllRefuse(t *testing.T, redis, dsn, reason string) {
	t.Helper()
	flags := []string{"--quiet", "--redis", redis, "--ledger", dsn, "--paths=setnx", "--out"}
	for _, command := range [][]string{{"run", "--rounds=1"}, {"sweep"}, {"drill"}} {
		status, _, stderr := call(t, slices.Concat(command, flags, []string{t.TempDir()})...)
		if status != exitFailed || strings.Count(stderr, "\n") != 1 {
			t.Fatalf("%s: got exit status %d and %q, want 1 and one line", command[0], status, stderr)
		}
		checkSays(t, stderr, reason)
	}
	checkNoKeys(t, redis)
	statuses, output := runTwoDrivers(t, append(flags, t.TempDir())...)
	if slices.Contains(statuses, exitOK) {
		t.Errorf("the drivers ended with %v, want both to fail", statuses)
	}
	checkSays(t, output, reason)
	checkNoTables(t, dsn)
}

// runTwoDrivers returns the exit statuses and the stderr of a distributed run.
func runTwoDrivers(t *testing.T, args ...string) (statuses []int, stderr string) {
	statuses, outputs := make([]int, 2), make([]string, 2)
	var drivers sync.WaitGroup
	for i := range statuses {
		drivers.Go(func() {
			statuses[i], _, outputs[i] = call(t, append([]string{"run", fmt.Sprintf("--driver=%d/2", i+1)}, args...)...)
		})
	}
	drivers.Wait()
	return statuses, strings.Join(outputs, "")
}

func editURL(t *testing.T, dsn string, edit func(*url.URL)) string {
	u := must(url.Parse(dsn))(t)
	edit(u)
	return u.String()
}

func TestLedger_Publication(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	s := processtest.Start(t, env.Spec{Ledger: true, LedgerService: postgres.Servers, RelaxedLedger: true})
	execSQL(t, s.Ledger, "ALTER SYSTEM SET wal_level = logical")
	must(0, s.Faults.Kill("ledger"))(t)
	must(s.Faults.Restart(t.Context(), "ledger"))(t)
	const table = "CREATE TABLE sales (id serial PRIMARY KEY)"
	execSQL(t, s.Ledger, "CREATE DATABASE warehouse", table, "CREATE PUBLICATION everything FOR ALL TABLES",
		"CREATE USER app PASSWORD 'secret'", "GRANT CREATE ON SCHEMA public TO app",
		"SELECT pg_create_logical_replication_slot('feed', 'pgoutput')")
	user := editURL(t, s.Ledger, func(u *url.URL) { u.User = url.UserPassword("app", "secret") })
	subscriber := editURL(t, s.Ledger, func(u *url.URL) { u.Path = "warehouse" })
	execSQL(t, subscriber, table, "CREATE SUBSCRIPTION feed CONNECTION '"+s.Ledger+
		"' PUBLICATION everything WITH (create_slot = false, copy_data = false)")
	measure := func(dsn string) {
		t.Helper()
		measured(t, "--redis", s.Redis.Primary, "--ledger", dsn, "--paths=setnx", "--rate=20", "--duration=200ms")
	}
	checkSubscriber := func() {
		t.Helper()
		awaitSQL(t, subscriber, "SELECT COUNT(*) FROM sales WHERE id = "+
			querySQL(t, s.Ledger, "INSERT INTO sales DEFAULT VALUES RETURNING id"))
	}

	checkAllRefuse(t, s.Redis.Primary, user, `publication "everything" .* use another database`)
	checkSubscriber()

	// None of these would publish a row of ours.
	execSQL(t, s.Ledger, "ALTER PUBLICATION everything RENAME TO deletions; "+
		"ALTER PUBLICATION deletions SET (publish = 'delete'); CREATE PUBLICATION everything FOR TABLE sales")
	execSQL(t, subscriber, "CREATE PUBLICATION elsewhere FOR ALL TABLES")
	measure(user)
	checkSubscriber()

	if querySQL(t, s.Ledger, "SELECT current_setting('server_version_num')::int >= 150000") == "true" {
		execSQL(t, s.Ledger, "ALTER PUBLICATION everything ADD TABLES IN SCHEMA public")
		refused(t, exitFailed, `publication "everything"`, "--redis", s.Redis.Primary, "--ledger", user)
		_, err := ledger.ShareTables(t.Context(), user, "lockcost_")
		checkSays(t, fmt.Sprint(err), `publication "everything"`)
		execSQL(t, s.Ledger, "CREATE SCHEMA AUTHORIZATION app") // comes first in the user's search path
		must(0, must(ledger.CreateTables(t.Context(), user, "lockcost_"))(t).Drop(t.Context()))(t)
	}

	execSQL(t, s.Ledger, "REVOKE SELECT ON pg_publication_tables FROM PUBLIC")
	measure(user)
	execSQL(t, s.Ledger, "CREATE PUBLICATION hidden FOR ALL TABLES")
	refused(t, exitFailed, `publication "hidden"`, "--redis", s.Redis.Primary, "--ledger", user)
	checkSubscriber()
	checkNoTables(t, s.Ledger)
}

// MySQL lets an administrator write to a read-only replica.
func TestLedger_ReadOnlyReplica(t *testing.T) {
	t.Parallel()
	forEachLedger(t, func(t *testing.T, p ledgerPair) {
		const reason = "read-only.*connect to the primary"
		redis, dsn := processtest.Redis(t), p.replica
		if strings.HasPrefix(p.user, "mysql") { // unlike PostgreSQL, it would let an administrator write
			dsn = p.primary // only this one has a binary log
			position := "SELECT @@gtid_binlog_pos"
			if _, err := trySQL(t.Context(), dsn, position); err != nil {
				position = "SELECT @@global.gtid_executed" // not MariaDB
			}
			execSQL(t, dsn, p.demote...)
			before := querySQL(t, dsn, position)
			defer func() {
				if after := querySQL(t, dsn, position); after != before {
					t.Errorf("got position %s, want %s", after, before)
				}
			}()
		}
		checkAllRefuse(t, redis, dsn, reason)
		callDone(t, "clean", "--dry-run", "--redis", redis, "--ledger", dsn)
		status, _, stderr := call(t, "clean", "3fa94c01", "--redis", redis, "--ledger", dsn)
		checkSays(t, stderr, reason)
		if status != exitFailed {
			t.Errorf("got exit status %d from clean, want 1", status)
		}
	})
}

// Only every second connection leads to the replica, and a client that is farther away than it would see no lag.
func TestLedger_ReadOnlyReplicaBehindABalancer(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	p := mysqlPair(t)
	execSQL(t, p.replica, p.demote...)
	dsn := must(database.Parse(p.primary))(t).WithAddr(tcpProxy(t, 100, addrOf(t, p.primary), addrOf(t, p.replica)))
	refused(t, exitFailed, "read-only.*connect to the primary", "--redis", processtest.Redis(t), "--ledger", dsn)
	checkNoTables(t, p.primary)
}

// forEachDeployment runs a test with each engine at the same time.
func forEachDeployment(t *testing.T, test func(*testing.T, *deployment)) {
	envtest.Long(t)
	for name, engine := range map[string]*env.ServerKind{"mysql": nil, "postgres": postgres.Servers} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, deploy(t, env.Spec{LedgerService: engine}))
		})
	}
}

func TestCleanup_TableInUse(t *testing.T) {
	t.Parallel()
	forEachDeployment(t, func(t *testing.T, d *deployment) {
		envtest.Weekly(t, "postgres")
		wait := startRun(t, append(d.flags, "--paths=fencing", "--rate=20", "--rounds=1")...)
		const markers = ourTables + " AND table_name LIKE '%markers'"
		awaitSQL(t, d.stack.Ledger, "SELECT COUNT(*)"+markers)
		table := querySQL(t, d.stack.Ledger, "SELECT table_name"+markers)
		backup := must(d.db.BeginTx(t.Context(), nil))(t)
		must(backup.Exec("SELECT * FROM " + table))(t)

		checkSays(t, wait(exitFailed), table+" timed out: another connection.* may be using the table", "lockcost clean")
		prefix := "lockcost:" + strings.Split(table, "_")[1] + ":"
		if keys := d.keys(t, prefix+"*"); !slices.Equal(keys, []string{prefix + "heartbeat"}) {
			t.Errorf("got the keys %q, want only the heartbeat", keys)
		}
		must(0, backup.Rollback())(t)
		redisDo(t, d.stack.Redis.Primary, "expire "+prefix+"heartbeat 3600") // as if it had stopped long ago
		d.clean(t)
		d.checkContents(t, d.before)
	})
}

func TestClean_RedisHasLostItsData(t *testing.T) {
	t.Parallel()
	forEachDeployment(t, func(t *testing.T, d *deployment) {
		envtest.Weekly(t, "postgres")
		must(d.db.Exec("ALTER TABLE lockcost_20260131_orders RENAME TO lockcost_20260131_report"))(t)
		redisDo(t, d.stack.Redis.Primary, "flushall")
		before := d.contents(t)
		d.signalRun(t, "fencing", syscall.SIGKILL)
		redisDo(t, d.stack.Redis.Primary, "client kill type normal") // or a last command could follow the flush
		redisDo(t, d.stack.Redis.Primary, "flushall")
		left := d.contents(t)

		stdout, _ := callDone(t, append([]string{"clean"}, d.flags...)...)
		d.checkContents(t, left)
		command := regexp.MustCompile(`lockcost (clean \w{8})\n`).FindStringSubmatch(stdout)
		if command == nil {
			t.Fatalf("got %q, want the command that removes one run", stdout)
		}
		stdout, _ = callDone(t, append(strings.Fields(command[1]), d.flags...)...)
		checkSays(t, stdout, "ledger removed")
		d.checkContents(t, before)
	})
}
