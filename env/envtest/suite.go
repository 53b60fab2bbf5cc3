// Package envtest has the tests that every provider that starts servers must
// pass, and helpers for tests that use stacks.
package envtest

import (
	"database/sql"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/placement"

	_ "github.com/go-sql-driver/mysql" // ledger driver
)

// FullSpec is a stack with all kinds of servers, except the lock services.
var FullSpec = env.Spec{Replicas: 2, Sentinels: 3, Ledger: true, DownAfter: 500 * time.Millisecond}

// Start starts a stack that ends with the test. It fails the test on errors,
// and skips it if a needed program is not installed.
type Start func(t testing.TB, spec env.Spec) *env.Stack

// Run runs the suite. The lock services take part only in make test-all.
func Run(t *testing.T, start Start, services ...*env.Service) {
	three, one := env.Services{}, env.Services{}
	if !testing.Short() {
		for _, service := range services {
			three[service] = 3
			one[service] = 1
		}
	}
	t.Run("full stack", func(t *testing.T) { testFullStack(t, start, three) })
	t.Run("paused replica acknowledges nothing", func(t *testing.T) { testPausedReplica(t, start) })
	t.Run("cluster", func(t *testing.T) { testCluster(t, start) })
	t.Run("durability", func(t *testing.T) { testDurability(t, start, one) })
	t.Run("append-only file", func(t *testing.T) { testAppendFsync(t, start) })
	if len(three) > 0 {
		t.Run("services", func(t *testing.T) { testServices(t, start, three, one) })
	}
}

func testFullStack(t *testing.T, start Start, services env.Services) {
	spec := FullSpec
	spec.RedlockNodes = 5
	spec.Services = services
	cpus, err := placement.Allowed()
	if err != nil && !errors.Is(err, errors.ErrUnsupported) {
		t.Fatal(err)
	}
	if len(cpus) > 0 {
		spec.Pin = cpus[len(cpus)-1:]
	}
	s := start(t, spec)
	t.Run("is ready", func(t *testing.T) { testReady(t, s, services) })
	t.Run("can be inspected", func(t *testing.T) { testInspect(t, s) })
	t.Run("is pinned", func(t *testing.T) { testPinning(t, s, spec.Pin, cpus) })
	t.Run("ledger has no other user", func(t *testing.T) { testLedgerAccounts(t, s) })
	t.Run("restart", func(t *testing.T) { testRestart(t, s) })
	t.Run("fails over", func(t *testing.T) { testFailover(t, s) })
	t.Run("closes", func(t *testing.T) { testClose(t, s) })
}

func testReady(t *testing.T, s *env.Stack, services env.Services) {
	if len(s.Nodes) != 12+3*len(services) || len(s.Redis.Replicas) != 2 || len(s.Redis.Sentinels) != 3 ||
		len(s.RedlockNodes) != 5 {
		t.Fatalf("nodes: %+v", s.Nodes)
	}
	if n, err := SetAndWait(t, s, "key", 2*time.Second); n != 2 || err != nil {
		t.Errorf("WAIT 2 right after the start: %d, %v", n, err)
	}
	for _, addr := range s.RedlockNodes {
		if HasKey(t, s, addr, "key") {
			t.Errorf("the Redlock node at %s has the primary's key", addr)
		}
		if err := Client(t, s, addr).Set(t.Context(), "own", "value", 0).Err(); err != nil {
			t.Error(err)
		}
	}
	if HasKey(t, s, s.Redis.Primary, "own") {
		t.Error("the primary has a Redlock node's key")
	}
	db, err := sql.Open("mysql", s.Ledger)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	if _, err := db.ExecContext(t.Context(), "CREATE TABLE t (id INT PRIMARY KEY) ENGINE=InnoDB"); err != nil {
		t.Errorf("the ledger's user: %v", err)
	}
	if err := CheckServices(t, s); err != nil {
		t.Error(err)
	}
	for service := range services {
		if len(s.Services[service.Name].Addrs) != 3 || Leader(t, s, service) == "" {
			t.Errorf("%s: %v, led by %q", service.Name, s.Services[service.Name].Addrs, Leader(t, s, service))
		}
	}
	for _, n := range s.Nodes {
		if n.PID == 0 {
			continue
		}
		used, err := env.CPUTime(n.PID)
		if (err != nil || used <= 0) && !errors.Is(err, errors.ErrUnsupported) {
			t.Errorf("CPU time of %s: %v, %v", n.Name, used, err)
		}
	}
}

func testInspect(t *testing.T, s *env.Stack) {
	want := map[string]map[string]string{
		"primary": {"appendonly": "no"}, "redlock": {"appendonly": "no"},
		"ledger": {"innodb_flush_log_at_trx_commit": "1"},
	}
	for _, n := range s.Nodes {
		if n.Service != nil {
			want[n.Service.Name] = map[string]string{"fsync": "yes"}
		}
	}
	for i, v := range expectSettings(t, s, want) {
		n := s.Nodes[i]
		if n.Service != nil && v.Kind != n.Service.Title {
			t.Errorf("%s is a %s", v.Name, v.Kind)
		}
		if (n.Service != nil || n.Kind == env.KindLedger) && n.PID != 0 && v.Settings["datadir_filesystem"] == "" {
			t.Errorf("the file system of %s is not known: %v", v.Name, v.Settings)
		}
	}
}

// expectSettings inspects the servers and checks their settings. The keys of
// want are the servers' names without their numbers.
func expectSettings(t *testing.T, s *env.Stack, want map[string]map[string]string) []env.Server {
	t.Helper()
	servers, err := env.Inspect(t.Context(), s)
	if err != nil {
		t.Fatal(err)
	}
	if len(servers) != len(s.Nodes) {
		t.Fatalf("got %d servers, want %d", len(servers), len(s.Nodes))
	}
	seen := map[string]bool{}
	for i, v := range servers {
		name, _, _ := strings.Cut(v.Name, "-")
		seen[name] = true
		if v.Name != s.Nodes[i].Name || strings.Trim(strings.TrimPrefix(v.Version, "Valkey ")[:1], "0123456789") != "" ||
			len(v.Settings) == 0 {
			t.Errorf("%s: %+v; want its name, a version and settings", s.Nodes[i].Name, v)
		}
		for setting, value := range want[name] {
			if v.Settings[setting] != value {
				t.Errorf("%s: %s is %q, want %q", v.Name, setting, v.Settings[setting], value)
			}
		}
	}
	for name := range want {
		if !seen[name] {
			t.Errorf("no %s was inspected", name)
		}
	}
	return servers
}

func testLedgerAccounts(t *testing.T, s *env.Stack) {
	_, addr, _ := strings.Cut(s.Ledger, "@")
	for _, user := range []string{"root", "lockcost", "nobody", "mariadb.sys"} {
		db, err := sql.Open("mysql", user+"@"+addr)
		if err != nil {
			t.Fatal(err)
		}
		if err := db.Ping(); err == nil || !strings.Contains(err.Error(), "denied") &&
			!strings.Contains(err.Error(), "locked") {
			t.Errorf("%s without a password: %v", user, err)
		}
		_ = db.Close()
	}
}

// testRestart kills a server of each kind and starts it again, except the primary,
// which a replica might replace.
func testRestart(t *testing.T, s *env.Stack) {
	for _, n := range s.Nodes {
		if n.Kind != env.KindLedger && !strings.HasSuffix(n.Name, "-2") {
			continue
		}
		if _, err := s.Faults.Restart(t.Context(), n.Name); err == nil {
			t.Errorf("Restart(%s) of a running node succeeded, want an error", n.Name)
		}
		Kill(t, s, n.Name)
		if err := errors.Join(CheckExited(n.PID), CheckNotListening(n.Addr)); err != nil {
			t.Errorf("%s was killed: %v", n.Name, err)
		}
		for what, err := range map[string]error{
			"paused": s.Faults.Pause(n.Name), "resumed": s.Faults.Resume(n.Name), "killed": s.Faults.Kill(n.Name),
		} {
			if err == nil {
				t.Errorf("%s was %s while not running, want an error", n.Name, what)
			}
		}
		if restarted := Restart(t, s, n.Name); restarted.Addr != n.Addr || restarted.PID == n.PID && n.PID != 0 ||
			restarted.Name != n.Name {
			t.Errorf("%+v restarted as %+v", n, restarted)
		}
	}
	// No wait is needed: Restart returns only after a member has rejoined its ensemble.
	if err := CheckServices(t, s); err != nil {
		t.Error(err)
	}
	// Redis had saved nothing: by default it saves at most once a minute.
	if HasKey(t, s, s.RedlockNodes[1], "own") {
		t.Error("a killed Redis restarted with its keys, want none")
	}
	if err := s.Faults.Kill("replica-9"); err == nil {
		t.Error("Kill of an unknown node succeeded, want an error")
	}
}

// A killed primary is replaced, and comes back as a replica. A client that asks
// the Sentinels follows the new primary.
func testFailover(t *testing.T, s *env.Stack) {
	Long(t) // Sentinel takes at least 8 s to make the old primary a replica
	Kill(t, s, "primary")
	AwaitFailover(t, s)
	Restart(t, s, "primary")
	// All servers share one CPU, so a stall may cause another failover meanwhile.
	Eventually(t, "the old primary follows the current one", func() error {
		return checkReplicaOf(t, s, s.Redis.Primary, SentinelPrimary(t, s, s.Redis.Sentinels[0]))
	})
}

// testPinning checks that the servers run on the CPUs that were asked for, and
// that the driver may still use all.
func testPinning(t *testing.T, s *env.Stack, want, all []int) {
	if !slices.Equal(s.Pinned, want) {
		t.Errorf("pinned to %v, want %v", s.Pinned, want)
	}
	for _, n := range s.Nodes {
		if on, err := placement.Affinity(n.PID); len(want) > 0 && (err != nil || !slices.Equal(on, want)) {
			t.Errorf("%s may run on %v (%v), want %v", n.Name, on, err, want)
		}
	}
	if now, _ := placement.Allowed(); !slices.Equal(now, all) {
		t.Errorf("driver affinity changed from %v to %v", all, now)
	}
}

func testClose(t *testing.T, s *env.Stack) {
	for _, n := range s.Nodes {
		if n.Name == "replica-2" || n.Service != nil && strings.HasSuffix(n.Name, "-1") {
			if err := s.Faults.Pause(n.Name); err != nil {
				t.Fatal(err)
			}
		}
	}
	for range 2 {
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
	}
	for _, n := range s.Nodes {
		if err := errors.Join(CheckExited(n.PID), CheckNotListening(n.Addr)); err != nil {
			t.Errorf("%s: %v", n.Name, err)
		}
	}
	if _, err := s.Faults.Restart(t.Context(), "primary"); err == nil {
		t.Error("a closed stack restarted a server")
	}
}

func testPausedReplica(t *testing.T, start Start) {
	s := start(t, env.Spec{Replicas: 1})
	expect := func(want int64, timeout time.Duration) {
		t.Helper()
		if n, err := SetAndWait(t, s, "key", timeout); n != want || err != nil {
			t.Errorf("%d replicas acknowledge a write, want %d: %v", n, want, err)
		}
	}
	if err := s.Faults.Pause("replica-1"); err != nil {
		t.Fatal(err)
	}
	expect(0, 100*time.Millisecond)
	if err := s.Faults.Resume("replica-1"); err != nil {
		t.Fatal(err)
	}
	expect(1, 2*time.Second)
	if err := s.Faults.Pause("replica-1"); err != nil {
		t.Fatal(err)
	}
	Kill(t, s, "replica-1")
}
