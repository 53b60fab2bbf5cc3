package testbed

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/shirou/gopsutil/v4/process"

	"lockcost/bench/cost/internal/costtest"
	"lockcost/bench/internal/experiment"
	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/external"
	"lockcost/env/process/processtest"
	"lockcost/plots/latencytext"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/workloads/ledger"
	"lockcost/workloads/lock/postgres"
)

// usersTestbed returns a testbed for one path that knows the servers only by their addresses.
func usersTestbed(t *testing.T, path, redis, dsn string) *Testbed {
	t.Helper()
	plan := faultPlan(costtest.Find(t, path))
	plan.Ledger, plan.Rate, plan.Workers = dsn != "", 50, 4
	plan.Warmup, plan.Duration = 0, 100*time.Millisecond
	stack := envtest.AwaitStart(t, external.Backend{Redis: redis, Ledger: dsn}, env.Spec{Ledger: plan.Ledger})
	testbed, err := openTestbed(t.Context(), plan, stack)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = testbed.Close(t.Context()) })
	testbed.Paths = plan.Paths
	if err := testbed.describe(t.Context()); err != nil {
		t.Fatal(err)
	}
	return testbed
}

// reportOf measures one schedule, calls during before that ends, and returns a record with the servers' reports.
func reportOf(t *testing.T, testbed *Testbed, during func()) *latency.Record {
	t.Helper()
	once := sync.OnceFunc(during)
	s := schedule(testbed.plan, results.Network{})
	if _, err := testbed.Measure(t.Context(), s, func(experiment.Interval) { once() }); err != nil {
		t.Fatal(err)
	}
	r := &latency.Record{Environment: testbed.Environment, Plan: testbed.StoredPlan()}
	r.Entries = testbed.Entries(s.Conditions)
	testbed.Report(&r.Anomalies, &r.Environment)
	return r
}

func checkHeadline(t *testing.T, r *latency.Record, pattern string) {
	t.Helper()
	if got := latencytext.Headline(r); !regexp.MustCompile(pattern).MatchString(got) {
		t.Errorf("headline = %q, want one that matches %q", got, pattern)
	}
}

func TestReports_Redis(t *testing.T) {
	addr := costtest.StartReplicated(t, processtest.Installed, "repl-disable-tcp-nodelay yes")
	c := envtest.Client(t, &env.Stack{}, addr)
	do := func(args ...any) {
		if err := c.Do(t.Context(), args...).Err(); err != nil {
			t.Error(err)
		}
	}
	await := func(field, value string) {
		envtest.Eventually(t, field, func() error {
			info, _ := env.ReadInfo(t.Context(), c)
			return env.CheckFields(info, map[string]string{field: value})
		})
	}
	// The setting does not matter to setnx, and the fork for the replica came before the run.
	got := reportOf(t, usersTestbed(t, "setnx", addr, ""), func() {}).Environment.Reports[0]
	if got.DelaysReplication != nil || got.Forks+got.Resyncs > 0 || len(got.Replicas) != 1 {
		t.Errorf("report of a quiet run = %+v, want only the replica", got)
	}

	testbed := usersTestbed(t, "setnx-wait", addr, "")
	r := reportOf(t, testbed, func() {
		do("bgsave")
		do("config", "set", "repl-disable-tcp-nodelay", "no")
		do("client", "kill", "type", "replica")
		await("sync_partial_ok", "1")
	})
	costtest.CheckWarning(t, r, "Redis had repl-disable-tcp-nodelay yes")
	costtest.CheckWarning(t, r, "repl-disable-tcp-nodelay of Redis changed from yes to no")
	costtest.CheckWarning(t, r, "A replica reconnected to Redis once")
	took := c.InfoMap(t.Context()).Item("Stats", "latest_fork_usec")
	if got := r.Environment.Reports[0]; got.Forks != 1 || fmt.Sprint(got.ForkMaxNS/1000) != took {
		t.Errorf("report = %+v, want one fork of %s µs", got, took)
	}

	costtest.CheckWarning(t, reportOf(t, testbed, func() {
		do("acl", "setuser", "default", "-psync", "-sync")
		do("client", "kill", "type", "replica")
	}), "replicas of Redis changed from 1 to 0")

	do("acl", "setuser", "default", "-info", "-config")
	if got := reportOf(t, testbed, func() {}).Environment.Reports; got != nil {
		t.Errorf("reports of a server that refuses = %+v, want none", got)
	}
}

func execLedger(t *testing.T, dsn string, statements ...string) {
	t.Helper()
	if err := env.ExecLedger(t.Context(), dsn, statements...); err != nil {
		t.Error(err)
	}
}

func TestReports_SemiSync(t *testing.T) {
	envtest.Long(t)
	s := processtest.Start(t, env.Spec{Ledger: true, LedgerReplica: true, RelaxedLedger: true})
	execLedger(t, s.Ledger, "CREATE USER shop IDENTIFIED BY 'p'", "GRANT ALL ON lockcost.* TO shop")
	_, server, _ := strings.Cut(s.Ledger, "@")
	testbed := usersTestbed(t, "setnx", s.Redis.Primary, "shop:p@"+server)
	checkHeadline(t, reportOf(t, testbed, func() {}), ", not waiting for a replica")

	source, replica := "SET GLOBAL rpl_semi_sync_master_", "SET GLOBAL rpl_semi_sync_slave_"
	if testbed.Environment.Ledger() == "MySQL" {
		source, replica = "SET GLOBAL rpl_semi_sync_source_", "SET GLOBAL rpl_semi_sync_replica_"
		execLedger(t, s.Ledger, "INSTALL PLUGIN rpl_semi_sync_source SONAME 'semisync_source.so'")
		execLedger(t, s.LedgerReplica.DSN, "INSTALL PLUGIN rpl_semi_sync_replica SONAME 'semisync_replica.so'")
	}
	// The replica is still asynchronous, so the wait begins and ends within one schedule.
	r := reportOf(t, testbed, func() {
		execLedger(t, s.Ledger, source+"timeout=20", source+"enabled=1", "CREATE TABLE waits (id INT)")
	})
	checkHeadline(t, r, ", at times waiting for a replica")
	costtest.CheckWarning(t, r,
		"from not waiting to waiting for a replica by .*, then to not waiting .* no replica answered")

	execLedger(t, s.Ledger, source+"enabled=0", source+"timeout=60000", source+"enabled=1")
	execLedger(t, s.LedgerReplica.DSN, "STOP REPLICA", replica+"enabled=1", "START REPLICA")
	checkHeadline(t, reportOf(t, testbed, func() {}), ", waiting for a replica")
}

func TestReports_SynchronousStandby(t *testing.T) {
	envtest.Long(t)
	s := processtest.Start(t, env.Spec{Ledger: true, LedgerService: postgres.Servers})
	execLedger(t, s.Ledger, "CREATE ROLE shop LOGIN PASSWORD 'p'", "GRANT ALL ON SCHEMA public TO shop")
	_, server, _ := strings.Cut(s.Ledger, "@")
	testbed := usersTestbed(t, "setnx", s.Redis.Primary, "postgres://shop:p@"+server)
	local := usersTestbed(t, "setnx", s.Redis.Primary, s.Ledger+"&synchronous_commit=local")
	checkHeadline(t, reportOf(t, testbed, func() {}), ", not waiting for a replica")

	execLedger(t, s.Ledger, "ALTER SYSTEM SET synchronous_standby_names = '*'", "SELECT pg_reload_conf()")
	defer execLedger(t, s.Ledger, "ALTER SYSTEM RESET synchronous_standby_names", "SELECT pg_reload_conf()")
	envtest.Eventually(t, "commits wait", func() error {
		if r := testbed.namespace.Tables.Replication(t.Context()); r.CommitWait != ledger.CommitWaitOn || r.Replicas == nil {
			return fmt.Errorf("got %+v", r)
		}
		return nil
	})
	checkHeadline(t, reportOf(t, local, func() {}), ", not waiting for a replica")
}

func TestReports_StalledServer(t *testing.T) {
	envtest.Long(t)
	s := processtest.Start(t, env.Spec{Ledger: true, RelaxedLedger: true})
	testbed := usersTestbed(t, "setnx", s.Redis.Primary, s.Ledger)
	for stalled, other := range map[string]string{"primary": "ledger", "ledger": "primary"} {
		if err := s.Faults.Pause(stalled); err != nil {
			t.Fatal(err)
		}
		waitUntilStopped(t, s, stalled)
		if got := testbed.askServers(t.Context()).Reports(); len(got) != 1 || got[0].Server != other {
			t.Errorf("reports while the %s stalls = %+v, want that of the %s", stalled, got, other)
		}
		if err := s.Faults.Resume(stalled); err != nil {
			t.Fatal(err)
		}
	}
}

// waitUntilStopped waits for a pause to take effect. The kernel hands SIGSTOP to one thread, and the others go on
// answering until that one has been scheduled.
func waitUntilStopped(t *testing.T, s *env.Stack, name string) {
	t.Helper()
	node := s.Nodes[slices.IndexFunc(s.Nodes, func(n env.Node) bool { return n.Name == name })]
	server := process.Process{Pid: int32(node.PID)}
	envtest.Eventually(t, name+" stops", func() error {
		status, err := server.StatusWithContext(t.Context())
		if err == nil && !slices.Contains(status, process.Stop) {
			return fmt.Errorf("its status is %v", status)
		}
		return err
	})
}
