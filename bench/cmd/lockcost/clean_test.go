package main

import (
	"database/sql"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
	"github.com/google/go-cmp/cmp"
	"github.com/redis/go-redis/v9"

	"lockcost/env"
	"lockcost/env/database"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/results/latency/runstore"
	"lockcost/workloads"
	"lockcost/workloads/clients"
	"lockcost/workloads/lock/etcd"
	"lockcost/workloads/lock/postgres"
	"lockcost/workloads/lock/zookeeper"
)

// deployment is a stack that the command knows only by address. It contains foreign data
// whose names resemble lockcost's.
type deployment struct {
	stack  *env.Stack
	redis  []*redis.Client // primaries, then Redlock nodes
	router redis.UniversalClient
	db     *sql.DB
	zk     *zk.Conn
	flags  []string // for every command
	limits []string // for run
	before []string
}

func must[T any](value T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return value
	}
}

func deploy(t *testing.T, spec env.Spec) *deployment {
	t.Helper()
	spec.Ledger = true
	spec.Replicas = 1
	spec.Durability = env.Relaxed
	s := processtest.Start(t, spec)
	d := &deployment{stack: s, flags: []string{"--quiet", "--redis", s.Redis.Primary, "--ledger", s.Ledger}}
	for _, shard := range s.Redis.AllShards() {
		d.redis = append(d.redis, envtest.Client(t, s, shard.Primary))
	}
	for _, addr := range s.RedlockNodes {
		d.redis = append(d.redis, envtest.Client(t, s, addr))
		d.flags = append(d.flags, "--redlock", addr)
	}
	for service := range spec.Services {
		access := s.Services[service.Name]
		addr := access.Addrs[0]
		switch service {
		case postgres.Servers:
			addr = service.DSN(access, addr)
		case etcd.Servers:
			must(0, etcd.Service.Write(t.Context(), access, addr, "lockcost:"))(t)
		case zookeeper.Servers:
			conn, _, err := zk.Connect(access.Addrs, time.Minute, zk.WithLogInfo(false))
			d.zk = must(conn, err)(t)
			t.Cleanup(conn.Close)
			must(conn.Create("/lockcost", nil, 0, zk.WorldACL(zk.PermAll)))(t)
		}
		d.flags = append(d.flags, "--"+service.Name, addr)
	}
	d.router = redis.NewUniversalClient(&redis.UniversalOptions{
		Addrs: []string{s.Redis.Primary}, IsClusterMode: s.Redis.IsCluster(),
	})
	d.db = must(must(database.Parse(s.Ledger))(t).Open(database.Options{Timeout: envtest.Timeout}))(t)
	t.Cleanup(func() { _, _ = d.router.Close(), d.db.Close() })

	for _, key := range []string{"lockcost:notes", "lockcost:20260131:report", "redisson_lock_token:{order:1}"} {
		must(d.router.Set(t.Context(), key, 1, 0).Result())(t)
	}
	must(d.db.Exec("CREATE TABLE lockcost_20260131_orders (id INT)"))(t)
	d.before = d.contents(t)
	return d
}

func (d *deployment) keys(t *testing.T, pattern string) (keys []string) {
	t.Helper()
	for _, c := range d.redis {
		keys = append(keys, must(c.Keys(t.Context(), pattern).Result())(t)...)
	}
	return keys
}

// contents lists all keys, tables and top-level znodes.
func (d *deployment) contents(t *testing.T) []string {
	t.Helper()
	const tables = "SELECT table_name, table_schema FROM information_schema.tables"
	names := slices.AppendSeq(d.keys(t, "*"), maps.Keys(must(database.QueryMap(t.Context(), d.db, tables))(t)))
	if access, ok := d.stack.Services[etcd.Servers.Name]; ok {
		observer := must(etcd.Service.Observe(access, access.Addrs[0], ""))(t)
		defer observer.Close()
		names = append(names, must(observer.Locks(t.Context()))(t)...)
	}
	if d.zk != nil {
		children, _, err := d.zk.Children("/")
		names = append(names, must(children, err)(t)...)
	}
	slices.Sort(names)
	// An interrupted Redisson may leave an unlock latch, which has a random name but expires.
	return slices.DeleteFunc(names, func(name string) bool {
		return strings.HasPrefix(name, "redisson_unlock_latch:") && d.router.PTTL(t.Context(), name).Val() != -1
	})
}

func (d *deployment) checkContents(t *testing.T, want []string) {
	t.Helper()
	if diff := cmp.Diff(want, d.contents(t)); diff != "" {
		t.Fatalf("contents of the servers (-want +got):\n%s", diff)
	}
}

// runArgs uses the longest TTL that all paths accept, so that expiry cannot hide a leaked lock.
func (d *deployment) runArgs(paths, dir string, rounds int) []string {
	return slices.Concat([]string{
		"run", "--paths", paths, "--out", dir, "--rounds", strconv.Itoa(rounds), "--rate", "20", "--duration", "200ms",
		"--warmup", "0s", "--hold", "50ms", "--ttl", "40s", "--op-timeout", "5s",
		"--arrivals", "constant", // by chance, so short a round could have no job
	}, d.flags, d.limits)
}

// signalRun starts a run and signals it as soon as a lock is held.
func (d *deployment) signalRun(t *testing.T, paths string, signal syscall.Signal) (status int, stderr string) {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "run")
	underLoad := func() bool {
		_, err := runstore.Runs.Load(dir)
		return err == nil && len(d.keys(t, "lockcost:????????:[0-9]*")) > 0
	}
	rounds := max(3, 40/len(splitList(paths))) // a run of few paths must not end before a lock has been seen
	c, output := startUntil(t, t.TempDir(), underLoad, append([]string{build(t)}, d.runArgs(paths, dir, rounds)...)...)
	must(0, syscall.Kill(-c.Process.Pid, signal))(t)
	_ = c.Wait()
	return c.ProcessState.ExitCode(), output.String()
}

func (d *deployment) testComplete(t *testing.T, paths string) {
	dir := filepath.Join(t.TempDir(), "run")
	callDone(t, d.runArgs(paths, dir, 1)...)
	d.checkContents(t, d.before)
	if stats := d.redis[0].Info(t.Context(), "commandstats").Val(); strings.Contains(stats, "cmdstat_scan") {
		t.Error("the run used SCAN")
	}
}

func (d *deployment) testInterrupt(t *testing.T, paths string) {
	if status, stderr := d.signalRun(t, paths, syscall.SIGINT); status != exitInterrupted {
		t.Errorf("got status %d after SIGINT, want %d: %s", status, exitInterrupted, stderr)
	}
	d.checkContents(t, d.before)
}

func (d *deployment) clean(t *testing.T, args ...string) {
	t.Helper()
	status, stdout, stderr := call(t, slices.Concat([]string{"clean"}, d.flags, args)...)
	if status != exitOK {
		t.Fatalf("clean %v: got status %d, want 0: %s", args, status, stderr)
	}
	t.Logf("clean %v:\n%s", args, stdout)
}

func (d *deployment) testKill(t *testing.T, paths string) {
	d.signalRun(t, paths, syscall.SIGKILL)
	markers := d.keys(t, "lockcost:*:heartbeat")
	if len(markers) != 1 {
		t.Fatalf("got markers %q, want one", markers)
	}
	must(d.router.Set(t.Context(), "backup:"+markers[0], 1, 0).Result())(t)
	d.clean(t) // the heartbeat is still fresh
	ttl := must(d.router.PTTL(t.Context(), markers[0]).Result())(t)
	must(d.router.PExpire(t.Context(), markers[0], ttl-2*workloads.StaleAfter).Result())(t)
	d.clean(t, "--dry-run")
	status, _, stderr := call(t, "clean", "--redis", d.stack.Redis.Primary)
	if status != exitFailed || !strings.Contains(stderr, "set --ledger") {
		t.Errorf("clean without the ledger: got status %d, %q; want a request for --ledger", status, stderr)
	}
	table := "lockcost_" + strings.Split(markers[0], ":")[1] + "_orders"
	if !slices.Contains(d.contents(t), table) {
		t.Fatalf("%s was removed too early", table)
	}
	must(d.db.Exec("ALTER TABLE " + table + " RENAME TO elsewhere"))(t) // as if this were another database
	status, _, stderr = call(t, append([]string{"clean"}, d.flags...)...)
	if status != exitFailed || !strings.Contains(stderr, "not in this database") {
		t.Errorf("clean with the wrong ledger: got status %d, %q; want it to keep the run", status, stderr)
	}
	must(d.db.Exec("ALTER TABLE elsewhere RENAME TO " + table))(t)

	d.clean(t)
	if must(d.router.Del(t.Context(), "backup:"+markers[0]).Result())(t) != 1 {
		t.Error("clean removed a foreign key that contains the run's prefix")
	}
	d.checkContents(t, d.before)
}

func needClients(t *testing.T) {
	t.Helper()
	envtest.Long(t)
	for _, client := range clients.Catalog() {
		if _, err := client.InstallDir(); err != nil {
			envtest.Missing(t, err)
		}
	}
}

func TestCleanup_InterruptAndKill(t *testing.T) {
	t.Parallel()
	d := deploy(t, env.Spec{})
	d.testInterrupt(t, "fencing")
	d.testKill(t, "fencing")

	d.clean(t, "20260131") // a namespace without a marker is removed only by ID
	d.checkContents(t, slices.DeleteFunc(d.before, func(name string) bool { return strings.Contains(name, "20260131") }))
}

// A run that is killed as soon as it has a table can be found, and an interrupted one drops it.
func TestCleanup_SignalDuringSetup(t *testing.T) {
	t.Parallel()
	d := deploy(t, env.Spec{})
	hasTable := func() bool {
		return slices.ContainsFunc(d.contents(t), func(name string) bool {
			return strings.HasSuffix(name, "_orders") && !slices.Contains(d.before, name)
		})
	}
	for _, signal := range []syscall.Signal{syscall.SIGINT, syscall.SIGKILL} {
		// The RTT keeps the run busy with opening its connections to the ledger.
		args := append(d.runArgs("setnx", filepath.Join(t.TempDir(), "run"), 1), "--ledger-rtt", "300ms")
		c, _ := startUntil(t, t.TempDir(), hasTable, append([]string{build(t)}, args...)...)
		must(0, syscall.Kill(-c.Process.Pid, signal))(t)
		_ = c.Wait()
		if signal == syscall.SIGINT {
			d.checkContents(t, d.before)
		} else if markers := d.keys(t, "lockcost:*:heartbeat"); len(markers) != 1 {
			t.Errorf("got markers %q after SIGKILL, want one that leads clean to the tables", markers)
		}
	}
}

func TestClean_UnknownID(t *testing.T) {
	status, stdout, _ := call(t, "clean", "--redis", processtest.Redis(t), "3fa94c01")
	if want := "no keys found"; status != 0 || !strings.Contains(stdout, want) {
		t.Errorf("got status %d, %q; want 0, %q", status, stdout, want)
	}
}

func TestClean_BehindTwemproxy(t *testing.T) {
	status, _, stderr := call(t, "clean", "--redis", processtest.Twemproxy(t, processtest.Redis(t)))
	if want := "use the address of each backend"; status != exitFailed || !strings.Contains(stderr, want) {
		t.Errorf("got status %d, %q; want %d, %q", status, stderr, exitFailed, want)
	}
}

func TestCleanup_ClusterAndPostgres(t *testing.T) {
	envtest.Weekly(t)
	needClients(t)
	t.Parallel()
	d := deploy(t, env.Spec{Topology: env.TopologyCluster, LedgerService: postgres.Servers})
	d.testComplete(t, "combined,redisson:lock=fenced")
	d.limits = []string{"--max-connections", "32"} // PostgreSQL starts a process for each, in every round
	d.testInterrupt(t, "combined")
	d.testKill(t, "combined")
}

func TestCleanup_EveryPath(t *testing.T) {
	envtest.Weekly(t)
	t.Parallel()
	needClients(t)
	const persistent = "redisson:lock=fenced,fencing:token=etcd,fencing:token=zookeeper,fencing:token=ledger"
	paths := "all," + persistent
	for _, client := range clients.Catalog() {
		paths += "," + client.Name
	}
	d := deploy(t, env.Spec{
		RedlockNodes: 3, Services: env.Services{etcd.Servers: 1, zookeeper.Servers: 1, postgres.Servers: 1},
	})
	d.testComplete(t, paths)
	d.testInterrupt(t, persistent)
	d.testKill(t, persistent)
}
