package assembly_test

import (
	"errors"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/internal/containertest"
	"lockcost/env/placement"
	"lockcost/env/poll"
)

func TestBackend_FullStack(t *testing.T) { forEachBackend(t, testFullStack) }

func TestBackend_PausedReplica(t *testing.T) { forEachBackend(t, testPausedReplica) }

func testFullStack(t *testing.T, start starter) {
	services := lockServices(t, 3)
	spec := env.Spec{
		Replicas: 2, Sentinels: 3, Ledger: true, RedlockNodes: 5, Services: services, DownAfter: 500 * time.Millisecond,
	}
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
	if n, err := setAndWait(t, s, "key", 2*time.Second); n != 2 || err != nil {
		t.Errorf("WAIT 2 right after the start: %d, %v", n, err)
	}
	for _, addr := range s.RedlockNodes {
		if envtest.HasKey(t, s, addr, "key") {
			t.Errorf("the Redlock node at %s has the primary's key", addr)
		}
		if err := envtest.Client(t, s, addr).Set(t.Context(), "own", "value", 0).Err(); err != nil {
			t.Error(err)
		}
	}
	if envtest.HasKey(t, s, s.Redis.Primary, "own") {
		t.Error("the primary has a Redlock node's key")
	}
	if err := env.ExecLedger(t.Context(), s.Ledger, "CREATE TABLE t (id INT PRIMARY KEY) ENGINE=InnoDB"); err != nil {
		t.Errorf("the ledger's user: %v", err)
	}
	if err := checkServices(t, s); err != nil {
		t.Error(err)
	}
	for service := range services {
		if len(s.Services[service.Name].Addrs) != 3 || envtest.Leader(t, s, service) == "" {
			t.Errorf("%s: %v, led by %q", service.Name, s.Services[service.Name].Addrs, envtest.Leader(t, s, service))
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
	}
}

// expectSettings inspects the servers and checks their settings. The keys of
// want are the servers' names without their numbers.
func expectSettings(t *testing.T, s *env.Stack, want map[string]map[string]string) []env.Server {
	t.Helper()
	servers := envtest.Inspect(t, s)
	seen := map[string]bool{}
	for _, v := range servers {
		name, _, _ := strings.Cut(v.Name, "-")
		seen[name] = true
		if !unicode.IsDigit(rune(strings.TrimPrefix(v.Version, "Valkey ")[0])) || len(v.Settings) == 0 {
			t.Errorf("got %+v, want a version number and settings", v)
		}
		if err := env.CheckFields(v.Settings, want[name]); err != nil {
			t.Errorf("%s: %v", v.Name, err)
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
		err := env.ExecLedger(t.Context(), user+"@"+addr)
		// MySQL 8.4 answers some unknown users with the name of an authentication plugin that it has not loaded.
		if err == nil || !regexp.MustCompile("denied|locked|is not loaded").MatchString(err.Error()) {
			t.Errorf("%s without a password: %v", user, err)
		}
	}
}

// restart starts a killed node again, and records its new PID in s.Nodes for testClose.
func restart(t *testing.T, s *env.Stack, name string) env.Node {
	t.Helper()
	i := slices.IndexFunc(s.Nodes, func(n env.Node) bool { return n.Name == name })
	s.Nodes[i] = envtest.Restart(t, s, name)
	return s.Nodes[i]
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
		checkExited := envtest.WatchExit(t, n)
		envtest.Kill(t, s, n.Name)
		if err := errors.Join(checkExited(), envtest.CheckNotListening(n.Addr)); err != nil {
			t.Errorf("%s was killed: %v", n.Name, err)
		}
		for what, err := range map[string]error{
			"paused": s.Faults.Pause(n.Name), "resumed": s.Faults.Resume(n.Name), "killed": s.Faults.Kill(n.Name),
		} {
			if err == nil {
				t.Errorf("%s was %s while not running, want an error", n.Name, what)
			}
		}
		if restarted := restart(t, s, n.Name); restarted.Addr != n.Addr || restarted.PID == n.PID && n.PID != 0 ||
			restarted.Name != n.Name {
			t.Errorf("%+v restarted as %+v", n, restarted)
		}
	}
	// No wait is needed: Restart returns only after a member has rejoined its ensemble.
	if err := checkServices(t, s); err != nil {
		t.Error(err)
	}
	// Redis had saved nothing: by default it saves at most once a minute.
	if envtest.HasKey(t, s, s.RedlockNodes[1], "own") {
		t.Error("a killed Redis restarted with its keys, want none")
	}
	if err := s.Faults.Kill("replica-9"); err == nil {
		t.Error("Kill of an unknown node succeeded, want an error")
	}
}

// A killed primary is replaced, and comes back as a replica. A client that asks
// the Sentinels follows the new primary.
func testFailover(t *testing.T, s *env.Stack) {
	envtest.Long(t) // Sentinel takes at least 8 s to make the old primary a replica
	envtest.Kill(t, s, "primary")
	awaitFailover(t, s)
	restart(t, s, "primary")
	// All servers share one CPU, so a stall may cause another failover, or put a Sentinel into TILT mode. It demotes
	// nobody for 30 s after such a stall, or for up to 60 s during a failover.
	err := poll.Until(t.Context(), 90*time.Second+envtest.Timeout, func() error {
		return envtest.CheckReplicaOf(t, s, s.Redis.Primary, envtest.SentinelPrimary(t, s, s.Redis.Sentinels[0]))
	})
	if err != nil {
		t.Errorf("the old primary does not follow the current one: %v", err)
	}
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
	checkExited := envtest.WatchExit(t, s.Nodes...)
	for range 2 {
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
	}
	if err := checkExited(); err != nil {
		t.Error(err)
	}
	for _, n := range s.Nodes {
		if err := envtest.CheckNotListening(n.Addr); err != nil {
			t.Errorf("%s: %v", n.Name, err)
		}
	}
	if _, err := s.Faults.Restart(t.Context(), "primary"); err == nil {
		t.Error("a closed stack restarted a server")
	}
}

func testPausedReplica(t *testing.T, start starter) {
	s := start(t, env.Spec{Replicas: 1})
	expect := func(want int64, timeout time.Duration) {
		t.Helper()
		if n, err := setAndWait(t, s, "key", timeout); n != want || err != nil {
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
	envtest.Kill(t, s, "replica-1")
}

// Proxies run as processes even if the servers are containers.
func TestContainers_Proxies(t *testing.T) {
	remote := containertest.Start(t, env.Spec{Replicas: 1, Delays: true})
	if err := remote.Delayer.Set(t.Context(), 20*time.Millisecond, 20*time.Millisecond); err != nil {
		t.Fatal(err)
	}
	if err := remote.Delayer.Check(t.Context()); err != nil {
		t.Error(err)
	}
	s := containertest.Start(t, env.Spec{Replicas: 1, Sentinels: 1, Network: true})
	for _, c := range []struct {
		state env.RouteState
		want  int64
	}{{env.RouteState{HoldRequests: true, HoldReplies: true}, 0}, {env.RouteState{}, 1}} {
		if err := s.Network.Set(t.Context(), env.Route{From: "replica-1", To: "primary"}, c.state); err != nil {
			t.Fatal(err)
		}
		if n, err := setAndWait(t, s, "key", time.Second); n != c.want || err != nil {
			t.Errorf("%+v: %d replicas acknowledge a write: %v", c.state, n, err)
		}
	}
}
