package assembly_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"syscall"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
)

// networkSpec has a single Sentinel to avoid split votes, and a long down-after to avoid
// spurious failovers on a busy machine.
var networkSpec = env.Spec{Replicas: 2, Sentinels: 1, Network: true, DownAfter: 3 * time.Second}

var (
	blackhole = env.RouteState{HoldRequests: true, HoldReplies: true}
	healthy   = env.RouteState{}
)

func TestNetwork(t *testing.T) {
	s := processtest.Start(t, networkSpec)
	t.Run("routes", func(t *testing.T) { testRoutes(t, s) })
	t.Run("client cut off", func(t *testing.T) { testClientCut(t, s) })
	t.Run("held acknowledgments", func(t *testing.T) { testHeldAcks(t, s) })
	t.Run("held replication", func(t *testing.T) { testHeldReplication(t, s) })
	t.Run("restarts", func(t *testing.T) { testRestartsKeepProxies(t, s) })
	t.Run("proxy bypass", func(t *testing.T) { bypassProxy(t, s, s.Network.Check) })
	t.Run("closed", func(t *testing.T) { testNetworkClosed(t, s) })
}

func setRoute(t testing.TB, s *env.Stack, from, to string, state env.RouteState) {
	t.Helper()
	if err := s.Network.Set(t.Context(), env.Route{From: from, To: to}, state); err != nil {
		t.Fatal(err)
	}
}

// heal heals all routes and waits until both replicas acknowledge again.
func heal(t *testing.T, s *env.Stack) {
	t.Helper()
	if err := s.Network.Heal(t.Context()); err != nil {
		t.Fatal(err)
	}
	awaitReplicas(t, s)
}

func awaitReplicas(t *testing.T, s *env.Stack) {
	t.Helper()
	envtest.Eventually(t, "both replicas acknowledge", func() error {
		if n, err := setAndWait(t, s, "healed", time.Second); n != 2 || err != nil {
			return fmt.Errorf("WAIT 2 counted %d: %v", n, err)
		}
		return nil
	})
	if err := s.Network.Check(t.Context()); err != nil {
		t.Error(err)
	}
}

func testRoutes(t *testing.T, s *env.Stack) {
	if err := s.Network.Check(t.Context()); err != nil {
		t.Error(err)
	}
	seen := map[string]bool{}
	for _, client := range env.Clients {
		r := s.Network.Redis(client)
		for _, addr := range append([]string{r.Primary}, r.Replicas...) {
			assertUpstream(t, s, r.NATMap[addr], addr)
			if seen[r.NATMap[addr]] {
				t.Errorf("%s has no proxy of its own to %s", client, addr)
			}
			seen[r.NATMap[addr]] = true
		}
		for _, sentinel := range s.Redis.Sentinels {
			if at := envtest.SentinelPrimary(t, s, sentinel); r.NATMap[at] != r.NATMap[r.Primary] ||
				s.Redis.NATMap[at] != r.Primary {
				t.Errorf("the announced primary %s is reached at %q by %s and at %q without proxies",
					at, r.NATMap[at], client, s.Redis.NATMap[at])
			}
		}
	}
	if r := s.Network.Redis("third"); len(r.NATMap) != len(s.Redis.NATMap) {
		t.Errorf("unknown client: NATMap = %v, want no proxies", r.NATMap)
	}
	if err := s.Network.Set(t.Context(), env.Route{From: "replica-1", To: "replica-2"}, blackhole); err == nil ||
		!strings.Contains(err.Error(), "replica-2") {
		t.Errorf("Set(unknown route) = %v, want an error naming it", err)
	}
	if err := s.Network.Set(t.Context(), env.Route{From: "replica-1", To: "primary"},
		env.RouteState{Delay: -1}); err == nil {
		t.Error("Set(negative delay) succeeded, want an error")
	}
}

func assertUpstream(t *testing.T, s *env.Stack, proxyAddr, addr string) {
	t.Helper()
	port, err := envtest.Client(t, s, proxyAddr).ConfigGet(t.Context(), "port").Result()
	if err != nil || net.JoinHostPort("127.0.0.1", port["port"]) != addr {
		t.Errorf("proxy %q for %s forwards to port %q: %v", proxyAddr, addr, port, err)
	}
}

func testClientCut(t *testing.T, s *env.Stack) {
	ping := func(client string) error {
		return envtest.Client(t, s, s.Network.Redis(client).NATMap[s.Redis.Primary]).Ping(t.Context()).Err()
	}
	setRoute(t, s, env.Clients[0], "primary", env.RouteState{Cut: true})
	if err := ping(env.Clients[0]); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("a client that is cut off: %v", err)
	}
	if err := ping(env.Clients[1]); err != nil {
		t.Errorf("the other client: %v", err)
	}
	if n, err := setAndWait(t, s, "key", envtest.Timeout); n != 2 || err != nil {
		t.Errorf("WAIT 2 while a client is cut off: %d, %v", n, err)
	}
	heal(t, s)
	if err := ping(env.Clients[0]); err != nil {
		t.Errorf("a client that was cut off: %v", err)
	}
}

// Only the replicas' messages to the primary are held back, so the replicas
// have the write.
func testHeldAcks(t *testing.T, s *env.Stack) {
	const key = "unacknowledged"
	for _, replica := range []string{"replica-1", "replica-2"} {
		setRoute(t, s, replica, "primary", env.RouteState{HoldRequests: true})
	}
	if n, err := setAndWait(t, s, key, 200*time.Millisecond); n != 0 || err != nil {
		t.Errorf("WAIT counts %d acknowledgments that are held: %v", n, err)
	}
	for _, addr := range s.Redis.Replicas {
		envtest.Eventually(t, "a replica has the write", func() error {
			if !envtest.HasKey(t, s, addr, key) {
				return fmt.Errorf("key missing on %s", addr)
			}
			return nil
		})
	}
	heal(t, s)
}

func testHeldReplication(t *testing.T, s *env.Stack) {
	const key = "held"
	setRoute(t, s, "replica-1", "primary", blackhole)
	if n, err := setAndWait(t, s, key, 200*time.Millisecond); n != 1 || err != nil {
		t.Errorf("WAIT 2 with one of two replicas blackholed: %d, %v", n, err)
	}
	if envtest.HasKey(t, s, s.Redis.Replicas[0], key) {
		t.Error("a blackholed replica received the write")
	}
	if err := s.Network.Check(t.Context()); err != nil {
		t.Errorf("Check() during a blackhole = %v, want nil", err)
	}
	heal(t, s)
	if !envtest.HasKey(t, s, s.Redis.Replicas[0], key) {
		t.Error("the replica lacks an acknowledged write")
	}
}

func testRestartsKeepProxies(t *testing.T, s *env.Stack) {
	for _, node := range []string{"replica-1", "sentinel-1"} {
		envtest.Kill(t, s, node)
		envtest.Restart(t, s, node)
	}
	awaitReplicas(t, s)
	if at := envtest.SentinelPrimary(t, s, s.Redis.Sentinels[0]); s.Redis.NATMap[at] != s.Redis.Primary {
		t.Errorf("restarted Sentinel announces the wrong primary %s", at)
	}
}

// bypassProxy connects the second replica directly to the primary, which check must report.
func bypassProxy(t *testing.T, s *env.Stack, check func(context.Context) error) {
	t.Helper()
	replica := envtest.Client(t, s, s.Redis.Replicas[1])
	if err := replica.ReplicaOf(t.Context(), "127.0.0.1", port(s.Redis.Primary)).Err(); err != nil {
		t.Fatal(err)
	}
	const want = "replica-2: replicates from "
	if err := check(t.Context()); err == nil || !strings.Contains(err.Error(), want+s.Redis.Primary) {
		t.Errorf("Check() = %v, want a proxy bypass by replica-2", err)
	}
}

func testNetworkClosed(t *testing.T, s *env.Stack) {
	proxyAddr := s.Network.Redis(env.Clients[0]).NATMap[s.Redis.Primary]
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if err := envtest.CheckNotListening(proxyAddr); err != nil {
		t.Errorf("a proxy outlives its stack: %v", err)
	}
	if err := s.Network.Heal(t.Context()); err == nil {
		t.Error("Heal on a closed stack succeeded, want an error")
	}
	if err := s.Network.Check(t.Context()); err == nil || !strings.Contains(err.Error(), "has exited") {
		t.Errorf("Check() on a closed stack = %v, want an error about its proxy", err)
	}
}
