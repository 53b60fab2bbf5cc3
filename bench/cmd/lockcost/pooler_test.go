package main

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
)

// pgpoolConfig takes a directory, the ports of the primary and the replica, and load_balance_mode.
const pgpoolConfig = `backend_clustering_mode = 'streaming_replication'
listen_addresses = '127.0.0.1'
port = {port}
pcp_listen_addresses = ''
pcp_port = {other port}
socket_dir = '%[1]s'
unix_socket_directories = '%[1]s'
pcp_socket_dir = '%[1]s'
logdir = '%[1]s'
pid_file_name = '%[1]s/pid'
pool_passwd = ''
num_init_children = 16
sr_check_user = 'lockcost'
backend_hostname0 = '127.0.0.1'
backend_port0 = %[2]s
backend_weight0 = 1
backend_hostname1 = '127.0.0.1'
backend_port1 = %[3]s
backend_weight1 = 3
load_balance_mode = %[4]s
`

func startPgpool(t *testing.T, p ledgerPair, balance string) (dsn string) {
	dir := sharedDir(t)
	config := fmt.Sprintf(pgpoolConfig, dir, portOf(t, p.primary), portOf(t, p.replica), balance)
	addr := processtest.Serve(t, "pgpool", "pgpool2", config, "-n", "-f", "server.conf", "-F", os.DevNull)
	dsn = withAddr(t, p.user, addr)
	envtest.Eventually(t, "pgpool answers", func() error { return env.ExecLedger(t.Context(), dsn) })
	t.Cleanup(func() { // a SIGKILL would leave its shared memory behind
		pid := must(strconv.Atoi(strings.Trim(string(must(os.ReadFile(dir+"/pid"))(t)), "\x00\n")))(t)
		_ = syscall.Kill(pid, syscall.SIGQUIT)
		envtest.Eventually(t, "pgpool exits", func() error { return envtest.CheckExited(pid) })
	})
	return dsn
}

func TestLedger_ReadsFromLaggingReplica(t *testing.T) {
	t.Parallel()
	p, redis := postgresPair(t), processtest.Redis(t)
	execSQL(t, p.replica, "ALTER SYSTEM SET recovery_min_apply_delay = '500ms'", "SELECT pg_reload_conf()")
	dsn := startPgpool(t, p, "on")
	for _, command := range []string{"run", "sweep", "drill"} {
		status, _, stderr := call(t, command, "--out", t.TempDir(), "--redis", redis, "--ledger", dsn, "--paths=fencing")
		if status != exitFailed {
			t.Errorf("%s: exit status = %d, want 1", command, status)
		}
		checkSays(t, stderr, "reads go to a replica that lags", "load_balance_mode = off")
		checkNoTables(t, p.primary)
		checkNoKeys(t, redis)
	}
	startRun(t, "--redis", redis, "--ledger", startPgpool(t, p, "off"), "--paths=fencing", "--max-connections=14",
		"--rate=6", "--rounds=1")(exitOK, exitInconclusive)
}

func TestLedger_ReadsFromAnotherServer(t *testing.T) {
	envtest.Long(t)
	p := mysqlPair(t)
	execSQL(t, p.replica, p.promote...)
	config := fmt.Sprintf("global\n maxconn 400\nlisten ledger\n bind 127.0.0.1:{port}\n server a %s\n server b %s\n",
		addrOf(t, p.primary), addrOf(t, p.replica))
	dsn := withAddr(t, p.user, processtest.Serve(t, "haproxy", "haproxy", config, "-db", "-f", "server.conf"))
	_, _, stderr := call(t, "run", "--out", t.TempDir(), "--redis", processtest.Redis(t), "--ledger", dsn)
	checkSays(t, stderr, "a committed write could not be read back")
	checkNoTables(t, p.primary)
	checkNoTables(t, p.replica)
}

// pgbouncerConfig takes the server's port, and more settings.
const pgbouncerConfig = `[databases]
postgres = host=127.0.0.1 port=%s user=lockcost
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = {port}
unix_socket_dir =
auth_type = any
default_pool_size = 32
%s
`

func TestRun_PgBouncer(t *testing.T) {
	t.Parallel()
	server, redis := startPostgres(t), processtest.Redis(t)
	for name, settings := range map[string]string{
		"transaction": "pool_mode = transaction",
		"round robin": "pool_mode = transaction\nserver_round_robin = 1",
		"session":     "pool_mode = session",
	} {
		t.Run(name, func(t *testing.T) {
			envtest.Weekly(t, "round_robin")
			addr := processtest.Serve(t, "pgbouncer", "pgbouncer",
				fmt.Sprintf(pgbouncerConfig, portOf(t, server), settings), "server.conf")
			dsn := withAddr(t, server, addr)
			// The connections that the load needs grow with the measured RTT, which is long on a busy machine.
			args := []string{"--redis", redis, "--ledger", dsn, "--postgres", dsn, "--max-connections=28", "--rate=6"}
			paths := "--paths=fencing,postgres-advisory"
			if name != "session" {
				checkCleanPool(t, dsn) // this also opens all its sessions
				status, _, stderr := call(t, append([]string{"run", "--out", t.TempDir(), paths}, args...)...)
				if status != exitFailed || strings.Contains(stderr, "cleanup") {
					t.Errorf("got exit status %d and %q, want 1 and a complete cleanup", status, stderr)
				}
				checkSays(t, stderr, "as PgBouncer does in transaction mode", "pool_mode = session")
				paths = "--paths=fencing"
			}
			startRun(t, append(args, paths, "--rounds=1")...)(exitOK, exitInconclusive)
			awaitSQL(t, server, "SELECT COUNT(*) = 0 FROM pg_locks WHERE locktype = 'advisory'")
			checkCleanPool(t, dsn)
			checkNoTables(t, server)
			checkNoKeys(t, redis)
		})
	}
}

// checkCleanPool checks that no session of a PgBouncer has a setting or a prepared statement.
func checkCleanPool(t *testing.T, dsn string) {
	t.Helper()
	const sessions = 32
	// PgBouncer itself sets the two exceptions for each client.
	const query = `SELECT coalesce(string_agg(name, ' '), '') FROM (SELECT name FROM pg_prepared_statements UNION
		SELECT name FROM pg_settings WHERE source = 'session' AND name NOT IN ('application_name', 'client_encoding')) AS s`
	db := must(env.OpenLedger(dsn))(t)
	defer db.Close()
	db.SetMaxOpenConns(sessions)
	for range sessions {
		tx := must(db.BeginTx(t.Context(), nil))(t)
		defer func() { _ = tx.Rollback() }() // it keeps its session, so that the next one gets another
		var left string
		if err := tx.QueryRowContext(t.Context(), query).Scan(&left); err != nil || left != "" {
			t.Errorf("a session has %q, error %v; want nothing", left, err)
		}
	}
}
