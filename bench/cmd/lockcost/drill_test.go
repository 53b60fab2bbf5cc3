package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"lockcost/bench/safety/history"
	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/env/proxy/proxytest"
	"lockcost/results/safety"
)

func TestDrill_CrashWithReplicationCut(t *testing.T) {
	envtest.Long(t)
	envtest.Idle(t) // its exact counts allow no charge to time out
	s := processtest.Start(t, env.Spec{
		Replicas: 2, Sentinels: 1, Network: true, Ledger: true, DownAfter: 3 * time.Second,
	})
	d := startDrill(t, "--sentinel", s.Redis.Sentinels[0], "--ledger", s.Ledger,
		"--paths=setnx,setnx-wait,idempotent", "--rate=33", "--hold=2s", "--settle=2s")
	d.awaitReady()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, replica := range []string{"replica-1", "replica-2"} {
		must(s.Network.Set(t.Context(), env.Route{From: replica, To: "primary"}, env.RouteState{Cut: true}))
	}
	without := func(keys, others []string) []string {
		return slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return slices.Contains(others, key) })
	}
	const listLocks = "keys *:order:*"
	envtest.Eventually(t, "the replicas lack locks, and have some that were released", func() error {
		primary, replica := redisDo(t, s.Redis.Primary, listLocks), redisDo(t, s.Redis.Replicas[0], listLocks)
		if len(without(primary, replica)) < 20 || len(without(replica, primary)) < 10 {
			return errors.New("too few")
		}
		return nil
	})
	// Freeze the primary's data, so that the servers themselves show which locks get lost.
	redisDo(t, s.Redis.Primary, "client pause 60000 write")
	locks := map[string][]string{}
	for _, addr := range s.Redis.Addrs() {
		locks[addr] = redisDo(t, addr, listLocks)
	}
	must(s.Faults.Kill("primary"))

	record := d.result(exitViolation)
	promoted := envtest.SentinelPrimary(t, s, s.Redis.Sentinels[0])
	if len(record.Changes) != 1 || record.Changes[0].To.Addr != promoted || len(record.Inconclusive) > 0 {
		t.Fatalf("got changes %+v, inconclusive %q; want one to %s", record.Changes, record.Inconclusive, promoted)
	}
	for _, p := range record.Paths {
		ops := d.history(p)
		var lost int64
		for _, key := range without(locks[s.Redis.Primary], locks[promoted]) {
			_, order, _ := strings.Cut(key, "order:")
			if slices.ContainsFunc(ops, func(op history.Op) bool { return fmt.Sprint(op.Order) == order }) {
				lost++
			}
		}
		want := map[string][3]int64{ // setnx-wait wrote such keys too, but did not acknowledge them
			"setnx": {lost, lost, lost}, "idempotent": {lost, lost, 0}, "setnx-wait": {0, 0, 0},
		}[p.Path]
		got := [3]int64{p.Events[safety.LostGrant], p.Events[safety.DoubleGrant], p.Events[safety.RecordedTwice]}
		if got != want || lost == 0 || history.Overlaps(ops).DoubleGrants != want[1] {
			t.Errorf("%s: lost locks, double grants, recorded twice = %v, want %v", p.Path, got, want)
		}
		if got := p.Events[safety.ChargedTwice]; got != want[1] {
			t.Errorf("%s: %d orders charged twice, want one for each of %d double grants", p.Path, got, want[1])
		}
		if p.OutageNS <= record.Plan.HoldNS {
			t.Errorf("%s: got an outage of %d ns, want one beyond the hold", p.Path, p.OutageNS)
		}
	}
	// Only the few locks that are released between the cut and the crash are orphaned.
	if !slices.ContainsFunc(record.Paths, func(p safety.DrillPath) bool { return p.Events[safety.OrphanedLock] > 0 }) {
		t.Error("no path has an orphaned lock, want some")
	}
	checkNoKeys(t, promoted)
}

// Clients that dial again after each attempt fill the accept queue of a hung primary. Their dials, and those of other
// clients, would then hang for seconds after a failover.
func TestDrill_KeepsItsConnectionsToAHungPrimary(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	s := processtest.Start(t, env.Spec{})
	admin := envtest.Client(t, s, s.Redis.Primary)
	accepted := func() int {
		return must(strconv.Atoi(admin.InfoMap(t.Context(), "stats").Item("Stats", "total_connections_received")))(t)
	}
	d := startDrill(t, "--redis", s.Redis.Primary, "--attempt-timeout=1s", "--wait-timeout=100ms")
	defer d.interrupt()
	d.awaitReady()
	before := accepted()
	if err := s.Faults.Pause("primary"); err != nil {
		t.Fatal(err)
	}
	time.Sleep(2500 * time.Millisecond)
	if err := s.Faults.Resume("primary"); err != nil {
		t.Fatal(err)
	}
	if dials := accepted() - before; dials > 10 { // the observer of the primary dials once a second
		t.Errorf("got %d new connections, want none from the lock clients", dials)
	}
}

func TestDrill_SentinelFailover(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	r := processtest.Start(t, env.Spec{Replicas: 1, Sentinels: 3}).Redis
	grantDocumentedACL(t, "lockcost", r.Addrs()...)
	grantDocumentedACL(t, "watcher", r.Sentinels...)
	d := startDrill(t, "--redis", "redis://lockcost:password@"+r.Primary, "--paths=setnx,fencing", "--rate=50",
		"--sentinel", "redis://watcher:password@"+r.Sentinels[0],
		"--trigger", redisCLI(t, r.Sentinels[0], "sentinel failover "+r.MasterName))
	record := d.result(exitViolation)
	if !record.FailedOver() || len(record.Inconclusive) > 0 {
		t.Errorf("got changes %+v, inconclusive %q; want a failover", record.Changes, record.Inconclusive)
	}
	checkNoKeys(t, r.Replicas[0])
}

// Clients that stay with the old primary lose their locks only when it is demoted, so the
// drill must wait for that even if it may not send INFO.
func TestDrill_SentinelFailoverWithoutInfo(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	envtest.Weekly(t)
	r := processtest.Start(t, env.Spec{Replicas: 1, Sentinels: 1}).Redis
	for _, addr := range r.Addrs() {
		redisDo(t, addr, "acl setuser blind on >password ~* +@all -info")
	}
	d := startDrill(t, "--redis", "redis://blind:password@"+r.Primary, "--sentinel", r.Sentinels[0],
		"--trigger", redisCLI(t, r.Sentinels[0], "sentinel failover "+r.MasterName))
	if c := d.result(exitViolation).Changes; len(c) != 1 || c[0].To.RunID != "" {
		t.Errorf("changes = %+v, want one without a run_id", c)
	}
	if role := redisDo(t, r.Primary, "config get replicaof"); role[1] == "" {
		t.Error("the drill ended before the old primary was demoted")
	}
}

// A client that keeps its locks elsewhere survives any failover of this Redis. The trigger
// hangs after the failover, which must not hide the recovery.
func TestDrill_CustomClientUsesAnotherStore(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	r := processtest.Start(t, env.Spec{Replicas: 1}).Redis
	dir := t.TempDir()
	inFiles := `set -C; echo - ready; while read id command worker key; do f="` + dir + `/$key"; case $command in ` +
		`acquire) true 2>/dev/null >"$f" && echo $id granted || echo $id held;; ` +
		`release) rm "$f"; echo $id released;; *) echo $id done;; esac; done`
	d := startDrill(t, "--redis", processtest.HAProxy(t, r.Addrs()...), "--client", "files="+inFiles, "--rate=20",
		"--timeout=10s", "--trigger", redisCLI(t, r.Primary, "failover; sleep 600"))
	record := d.result(exitFailed)
	if want := []string{"the locks of files were not found in this Redis"}; !slices.Equal(record.Inconclusive, want) {
		t.Errorf("inconclusive = %q, want %q", record.Inconclusive, want)
	}
}

func TestDrill_FailoverBehindHAProxy(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	r := processtest.Start(t, env.Spec{Replicas: 1}).Redis
	d := startDrill(t, "--redis", processtest.HAProxy(t, r.Addrs()...), "--paths=setnx,setnx-wait", "--rate=50",
		"--trigger", redisCLI(t, r.Primary, "failover"))
	if c := d.result(exitOK).Changes; len(c) != 1 || c[0].From.RunID == c[0].To.RunID {
		t.Errorf("changes = %+v, want one to another run_id", c)
	}
	checkNoKeys(t, r.Replicas[0])
}

func TestDrill_ClusterFailover(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	r := processtest.Start(t, env.Spec{Topology: env.TopologyCluster, Replicas: 1}).Redis
	replica := r.Shards[1].Replicas[0]
	d := startDrill(t, "--redis", r.Primary, "--paths=setnx,setnx-wait,fencing", "--rate=33")
	d.awaitReady()
	for _, shard := range r.Shards {
		if len(redisDo(t, shard.Primary, "keys *:order:*")) == 0 {
			t.Errorf("%s has no locks", shard.Primary)
		}
	}
	redisDo(t, replica, "cluster failover")
	if c := d.result(exitOK).Changes; len(c) != 1 || c[0].Shard != 1 || c[0].To.Addr != replica {
		t.Errorf("changes = %+v, want one of shard 1 to %s", c, replica)
	}
	checkNoKeys(t, r.Shards[0].Primary, replica, r.Shards[2].Primary)
}

func TestDrill_NoFailover(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	for _, test := range []struct {
		name, trigger string
		status        int
		stderr        string
	}{
		{"no-op trigger", "true", exitInconclusive, "no failover was observed"},
		{"dropped connections", redisCLI(t, "ADDR", "client kill type normal"), exitInconclusive, "no failover was observed"},
		{"failing trigger", "echo hunter2 denied; exit 7", exitFailed, `exit status 7, last output "hunter2 denied"`},
		{"refused failover", redisCLI(t, "ADDR", "failover"), exitFailed, "FAILOVER requires connected replicas"},
		{"hanging trigger", "echo hunter2; sleep 600", exitFailed, `stopped with SIGTERM, last output "hunter2`},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			addr := processtest.Redis(t)
			d := startDrill(t, "--redis", addr, "--timeout=2s", "--trigger", strings.ReplaceAll(test.trigger, "ADDR", addr))
			if p := d.result(test.status).Paths[0]; p.AtRisk > 0 || !strings.Contains(d.stderr.String(), test.stderr) {
				t.Errorf("got %d locks at risk, want 0 and the message %s", p.AtRisk, test.stderr)
			}
			if saved, _ := os.ReadFile(filepath.Join(d.dir, "drill.json")); bytes.Contains(saved, []byte("hunter2")) {
				t.Error("the record contains the trigger or its output")
			}
			checkNoKeys(t, addr)
		})
	}
}

func TestDrill_RestartIsNoFailover(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	s := processtest.Start(t, env.Spec{Durability: env.Strict})
	d := startDrill(t, "--redis", s.Redis.Primary)
	d.awaitReady()
	envtest.Kill(t, s, "primary")
	envtest.Restart(t, s, "primary")
	if c := d.result(exitInconclusive).Changes; len(c) != 1 || !c[0].Restart {
		t.Errorf("changes = %+v, want one restart", c)
	}
}

// While Redis is down, its proxy accepts and closes more connections than the budget has.
func TestDrill_OutageBehindAProxy(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	const budget = 40
	s := processtest.Start(t, env.Spec{})
	proxy := proxytest.New(t, s.Redis.Primary)
	d := startDrill(t, "--redis", proxy.Addr(), fmt.Sprint("--max-connections=", budget))
	d.awaitReady()
	envtest.Kill(t, s, "primary")
	envtest.Eventually(t, "lockcost keeps dialing", func() error { return proxy.CheckTurnedAway(2 * budget) })
	envtest.Restart(t, s, "primary")
	if p := d.result(exitViolation).Paths[0]; p.OutageOpen || p.Events[safety.LostGrant] == 0 {
		t.Errorf("got %v and open outage %v, want lost locks and a recovery", p.Events, p.OutageOpen)
	}
	checkNoKeys(t, s.Redis.Primary)
}

func TestDrill_ServerNeverReturns(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	addr := processtest.Redis(t)
	d := startDrill(t, "--redis", addr, "--timeout=3s", "--trigger", redisCLI(t, addr, "shutdown nosave"))
	p := d.result(exitInconclusive).Paths[0]
	if _, counted := p.Events[safety.OrphanedLock]; counted || !p.OutageOpen || p.Unverified == 0 {
		t.Errorf("got %v, open outage %v, %d unverified; want no orphan count, true, some",
			p.Events, p.OutageOpen, p.Unverified)
	}
	if got := history.Count(d.history(p), history.Granted); got != p.Granted {
		t.Errorf("the history has %d grants, want %d", got, p.Granted)
	}
}

func TestDrill_InterruptedAfterLosingLocks(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	addr := processtest.Redis(t)
	d := startDrill(t, "--redis", addr, "--hold=2s", "--settle=30s")
	d.awaitReady()
	redisDo(t, addr, "flushall")
	time.Sleep(3 * time.Second) // until the holders have found their locks gone
	d.interrupt()
	if record := d.result(exitViolation); !record.Interrupted || !record.Unsafe() {
		t.Errorf("got interrupted %v, unsafe %v; want both", record.Interrupted, record.Unsafe())
	}
}

func TestDrill_EndsAfterLosingLocksWithoutAFailover(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	addr := processtest.Redis(t)
	record := startDrill(t, "--redis", addr, "--trigger", redisCLI(t, addr, "flushdb")).result(exitViolation)
	if took := time.Duration(record.EndNS - record.TriggerNS); record.RecoveredNS == 0 || took > 30*time.Second {
		t.Errorf("ended %v after the trigger, recovered at %d; want a recovery long before --timeout",
			took, record.RecoveredNS)
	}
}

func TestDrill_Interrupted(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	addr, started := processtest.Redis(t), filepath.Join(t.TempDir(), "started")
	d := startDrill(t, "--redis", addr, "--paths=fencing", "--trigger",
		`trap "rm '`+started+`'" EXIT; sh -c "touch '`+started+`'; exec sleep 600"`)
	envtest.Eventually(t, "the trigger", func() error { _, err := os.Stat(started); return err })
	d.interrupt()
	p := d.result(exitInterrupted).Paths[0]
	if _, err := os.Stat(started); err == nil {
		t.Error("the trigger's trap did not run")
	}
	if got := history.Count(d.history(p), history.Granted); got == 0 || got != p.Granted {
		t.Errorf("the history has %d grants, want %d", got, p.Granted)
	}
	if got, want := d.stderr.String(), "\nlockcost: interrupted\n"; !strings.HasSuffix(got, want) {
		t.Errorf("got %q, want suffix %q", got, want)
	}
	checkNoKeys(t, addr)
}

func TestDrill_UnhealthyBaseline(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	s := processtest.Start(t, env.Spec{Replicas: 1})
	if err := s.Faults.Pause("replica-1"); err != nil {
		t.Fatal(err)
	}
	d := startDrill(t, "--redis", s.Redis.Primary, "--paths=setnx-wait",
		"--trigger", redisCLI(t, s.Redis.Primary, "set triggered 1"))
	d.result(exitFailed)
	checkNoKeys(t, s.Redis.Primary)
}

func TestDrill_BrokenCustomClient(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	passesTheCheck := strings.Replace(alwaysGrants, "acquire*)", "acquire*:tmp:*) echo $id held;; acquire*)", 1)
	d := startDrill(t, "--redis", processtest.Redis(t), "--client", "broken="+passesTheCheck, "--rate=50")
	record := d.result(exitViolation)
	if setnx, broken := record.Paths[0], record.Paths[1]; setnx.Unsafe() || !broken.Unsafe() || record.TriggerNS >= 0 {
		t.Errorf("got %v and %v, trigger at %d; want anomalies only for the custom client, and no trigger",
			setnx.Events, broken.Events, record.TriggerNS)
	}
}
