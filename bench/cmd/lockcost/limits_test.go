package main

import (
	"fmt"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/database"
	"lockcost/env/envtest"
	"lockcost/env/poll"
	"lockcost/env/process/processtest"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/latency/runstore"
	"lockcost/workloads/lock/postgres"
)

// shortRun measures the default paths for one round, and returns the record if there is one.
func shortRun(t *testing.T, args ...string) (status int, output string, record *latency.Record) {
	t.Helper()
	dir := t.TempDir()
	// With random arrivals, so short a round could have no job.
	command := []string{"run", "--quiet", "--out", dir, "--rounds", "1", "--arrivals", "constant"}
	status, stdout, stderr := call(t, append(command, args...)...)
	record, _ = runstore.Runs.Load(dir)
	return status, stdout + stderr, record
}

// measured fails unless a short run ends with results. So few samples may be inconclusive.
func measured(t *testing.T, args ...string) *latency.Record {
	t.Helper()
	status, output, record := shortRun(t, args...)
	if status != exitOK && status != exitInconclusive || record == nil {
		t.Fatalf("%q: exit status %d, want results:\n%s", args, status, output)
	}
	checkGranted(t, record.Entries)
	return record
}

// refused fails unless a short run measures nothing, and says why in words that match a pattern.
func refused(t *testing.T, wantStatus int, pattern string, args ...string) (match []string) {
	t.Helper()
	status, output, record := shortRun(t, args...)
	match = regexp.MustCompile(pattern).FindStringSubmatch(output)
	if match == nil || status != wantStatus || record != nil {
		t.Fatalf("%q: exit status %d, want %d, no results and %q:\n%s", args, status, wantStatus, pattern, output)
	}
	return match
}

// watchClients samples a field of INFO until the returned function is called, which returns its maximum.
func watchClients(t *testing.T, addr, field string) func() int {
	c := env.Redis{}.Client(addr)
	stop, peak := make(chan struct{}), make(chan int)
	go func() {
		defer c.Close()
		for most, last := 0, false; ; {
			info, _ := env.ReadInfo(t.Context(), c)
			n, _ := strconv.Atoi(info[field])
			if most = max(most, n); last {
				peak <- most
				return
			}
			select {
			case _, open := <-stop:
				last = !open
			case <-time.After(5 * time.Millisecond): // a pool that only checks the server is open briefly
			}
		}
	}()
	return func() int { close(stop); return <-peak }
}

func TestRun_StaysWithinMaxclients(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	for _, c := range []struct {
		maxclients, least, most int
		spec                    env.Spec
	}{
		{10000, 100, 400, env.Spec{Replicas: 1}},
		{90, 15, 35, env.Spec{Replicas: 1}},
		{90, 15, 40, env.Spec{Replicas: 1, Sentinels: 1}},
		{90, 15, 40, env.Spec{Replicas: 1, Topology: env.TopologyCluster}},
	} {
		s := processtest.Start(t, c.spec)
		shards := s.Redis.AllShards()
		limited := shards[len(shards)-1].Primary // on a cluster, not the node that is given
		redisDo(t, limited, fmt.Sprint("config set maxclients ", c.maxclients))
		args := []string{"--redis", s.Redis.Primary}
		if c.spec.Sentinels > 0 {
			args = []string{"--sentinel", s.Redis.Sentinels[0], "--master-name", s.Redis.MasterName}
		}
		peak, rejected := watchClients(t, limited, "connected_clients"), watchClients(t, limited, "rejected_connections")
		// The long timeout makes the pool want 100 connections, and the low rate keeps its need independent of the RTT.
		measured(t, append(args, "--rate", "100", "--duration", "200ms", "--wait-timeout", "1s", "--op-timeout", "5s")...)
		if n, r := peak(), rejected(); n < c.least || n > c.most || r > 0 {
			t.Errorf("%+v: %d clients at once and %d rejected, want %d to %d and none", c, n, r, c.least, c.most)
		}
	}
}

func TestRun_NamesTheLimitThatIsTooLow(t *testing.T) {
	t.Parallel()
	addr := processtest.Redis(t, "maxclients 10")
	refused(t, exitFailed, `needs \d+ and may open 3: Redis at \S+ has maxclients 10.*--max-connections`,
		"--redis", addr)
	refused(t, exitFailed, "--max-connections is 2", "--redis", addr, "--max-connections", "2")
	redisDo(t, addr, "config set maxclients 100")
	// At this rate, the measured RTT adds no connection to the total.
	refused(t, exitFailed, `needs 44 .*maxclients 100.*own pools of 40`,
		"--redis", addr, "--rate", "20", "--paths", "setnx:pool=40")
	checkNoKeys(t, addr)
}

func TestRun_NamesTheLimitOnOpenFiles(t *testing.T) { // not parallel, because the limit applies to the process
	addr := processtest.Redis(t)
	var limit syscall.Rlimit
	must(0, syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit))(t)
	defer func() { must(0, syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit))(t) }()
	for files, status := range map[uint64]int{100: exitUsage, 400: exitFailed} {
		must(0, syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Cur: files, Max: limit.Max}))(t)
		refused(t, status, fmt.Sprint(files, " open files.*ulimit -n"), "--redis", addr, "--paths", "setnx:pool=500")
	}
}

func TestRun_StaysWithinTheLedgersLimit(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	for _, c := range []struct {
		engine      *env.ServerKind
		limit, want string
	}{
		{nil, "SET GLOBAL max_connections = %d", "max_connections"},
		{postgres.Servers, "CREATE USER guest PASSWORD 'secret' CONNECTION LIMIT %[1]d", "CONNECTION LIMIT for the role of"},
	} {
		s := processtest.Start(t, env.Spec{Ledger: true, LedgerService: c.engine, Durability: env.Relaxed})
		statements, dsn := []string{fmt.Sprintf(c.limit, 30)}, must(url.Parse(s.Ledger))(t)
		if c.engine != nil {
			statements = append(statements, "GRANT CREATE ON SCHEMA public TO guest")
			dsn.User = url.UserPassword("guest", "secret")
		}
		must(0, env.ExecLedger(t.Context(), s.Ledger, statements...))(t)
		// At this rate, the measured RTT adds no connection to those that the load needs.
		args := []string{"--redis", s.Redis.Primary, "--ledger", dsn.String(), "--paths", "setnx", "--rate", "10"}
		if size := measured(t, args...).Entries[1].Rounds[0].Driver.LedgerPoolSize; size < 4 || size > 6 {
			t.Errorf("%s 30: a pool of %d, want a third of what is free", c.want, size)
		}
		// This needs more than all 30 connections, so --max-connections would not help.
		refused(t, exitFailed, "has (a )?"+c.want+` 30.*raise that limit\n`,
			append(args, "--paths", "row-lock", "--hold", "2s")...)
	}
}

// tcpProxy starts an HAProxy that spreads connections over the backends.
func tcpProxy(t *testing.T, maxconn int, backends ...string) string {
	config := fmt.Sprintf("listen proxy\n bind 127.0.0.1:%s\n mode tcp\n maxconn %d\n balance roundrobin\n"+
		" timeout connect 5s\n timeout client 1h\n timeout server 1h\n", processtest.Port, maxconn)
	for i, backend := range backends {
		config += fmt.Sprintf(" server s%d %s\n", i, backend)
	}
	return processtest.Serve(t, "haproxy", "haproxy", "global\n maxconn 500\n"+config, "-db", "-f", "server.conf")
}

// HAProxy accepts connections beyond maxconn, and lets them wait. Redis without INFO and CONFIG
// closes them.
func TestRun_AdvisesOnALimitThatCannotBeRead(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	s := processtest.Start(t, env.Spec{Ledger: true, Durability: env.Relaxed})
	ledger := must(database.Parse(s.Ledger))(t)
	for _, args := range [][]string{
		{"--redis", tcpProxy(t, 15, s.Redis.Primary)},
		{"--redis", processtest.Redis(t, "maxclients 15", `rename-command INFO ""`, `rename-command CONFIG ""`)},
		{"--redis", s.Redis.Primary, "--ledger", ledger.WithAddr(tcpProxy(t, 15, ledger.Addr))},
	} {
		// The pools exceed these limits at any rate. But the connections that the load needs grow with the rate and the
		// measured RTT, so a higher rate could exceed the advised limit on a busy machine.
		args = append(args, "--rate", "10", "--paths", "setnx", "--duration", "500ms")
		advice := refused(t, exitFailed, `served only \d+ of \d+ connections.*try (--max-connections \d+)`, args...)
		measured(t, append(args, strings.Fields(advice[1])...)...)
	}
	checkNoKeys(t, s.Redis.Primary)
}

// Jobs that find every connection in use wait for one, and their latency includes that.
func TestRun_StallShowsWithASmallPool(t *testing.T) {
	envtest.Long(t)
	envtest.Idle(t)
	const stall = 600 * time.Millisecond
	addr := processtest.Redis(t)
	c := env.Redis{}.Client(addr)
	defer c.Close()
	dir := t.TempDir()
	// The record exists once the rounds begin. Redis stalls again and again, because the samples of any one stall are
	// excluded if the driver happens to stall too.
	go func() {
		for poll.Sleep(t.Context(), 2*stall) == nil {
			if runstore.Runs.ExistsIn(dir) {
				c.Do(t.Context(), "client", "pause", stall.Milliseconds())
			}
		}
	}()
	callDone(t, "run", "--out", dir, "--redis", addr, "--paths", "setnx:pool=8", "--rate", "500", "--rounds", "1",
		"--duration", "4s", "--op-timeout", "5s")
	record := must(runstore.Runs.Load(dir))(t)
	var p99 time.Duration
	for _, e := range record.Entries { // the stall may span a slice of each
		p99 = max(p99, time.Duration(e.Summary[latency.SpanAcquire][results.P99].ValueNS))
	}
	if p99 < stall/2 {
		t.Errorf("acquire P99 = %v after a stall of %v, want at least half of that", p99, stall)
	}
}

func TestRun_RefusesALockThatExcludesNobody(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	a, b := processtest.Redis(t), processtest.Redis(t)
	both := tcpProxy(t, 400, a, b)
	const want = "the lock excludes nobody: Redis at .* several primaries"
	refused(t, exitViolation, want, "--redis", both, "--slo", "p99=1s", "--rounds", "6")
	refused(t, exitViolation, want, "--redis", processtest.Redis(t), "--paths", "redlock",
		"--redlock", strings.Join([]string{both, processtest.Redis(t), processtest.Redis(t)}, ","))
	first, second := startPostgres(t), startPostgres(t)
	refused(t, exitViolation, "the lock excludes nobody: .* 2 PostgreSQL servers", "--redis", a,
		"--paths", "postgres-advisory",
		"--postgres", "postgres://lockcost:any@"+tcpProxy(t, 400, addrOf(t, first), addrOf(t, second))+
			"/postgres?sslmode=disable")
	for _, command := range [][]string{{"drill"}, {"sweep"}} {
		status, _, stderr := call(t, append(command, "--redis", both, "--out", t.TempDir())...)
		if status != exitViolation || !regexp.MustCompile(want).MatchString(stderr) {
			t.Errorf("%s: exit status %d, want %d and %q:\n%s", command[0], status, exitViolation, want, stderr)
		}
	}
	checkNoKeys(t, a, b)
}

// alwaysGrants is an adapter without a lock.
const alwaysGrants = `echo - ready; while read id request; do case $request in ` +
	`acquire*) echo $id granted;; release*) echo $id released;; *) echo $id done;; esac; done`

func TestRun_RefusesAClientThatExcludesNobody(t *testing.T) {
	t.Parallel()
	refused(t, exitViolation, "the lock excludes nobody: broken granted a key that another of its workers held",
		"--redis", processtest.Redis(t), "--client", "broken="+alwaysGrants)
}
