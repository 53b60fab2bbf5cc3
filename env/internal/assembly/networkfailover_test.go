package assembly_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
)

// If the primary is killed before any replica has a write, the write is lost. A
// lock that only the primary knows is lost in the same way.
func TestNetwork_LostWrite(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	s := processtest.Start(t, networkSpec)
	const key = "lost"
	known := envtest.SentinelPrimary(t, s, s.Redis.Sentinels[0])
	for _, replica := range []string{"replica-1", "replica-2"} {
		setRoute(t, s, replica, "primary", blackhole)
	}
	if n, err := setAndWait(t, s, key, 100*time.Millisecond); n != 0 || err != nil {
		t.Errorf("WAIT with blackholed replicas = %d, %v; want 0", n, err)
	}
	if !envtest.HasKey(t, s, s.Redis.Primary, key) || envtest.HasKey(t, s, s.Redis.Replicas[0], key) ||
		envtest.HasKey(t, s, s.Redis.Replicas[1], key) {
		t.Fatal("the primary is not the only one that has the key")
	}
	envtest.Kill(t, s, "primary")
	promoted := awaitFailover(t, s)
	if envtest.HasKey(t, s, promoted, key) {
		t.Error("the promoted replica has a write that was held")
	}
	other := s.Redis.Replicas[0]
	if other == promoted {
		other = s.Redis.Replicas[1]
	}
	envtest.AwaitReplicaOf(t, s, other, promoted)
	if err := s.Network.Heal(t.Context()); err != nil {
		t.Fatal(err)
	}
	envtest.Restart(t, s, "primary")
	envtest.AwaitReplicaOf(t, s, s.Redis.Primary, promoted)
	if envtest.HasKey(t, s, promoted, key) || envtest.HasKey(t, s, other, key) {
		t.Error("a lost write reappeared")
	}
	info, err := replicationInfo(t, s, promoted)
	if err != nil {
		t.Fatal(err)
	}
	for _, replica := range []string{info["slave0"], info["slave1"]} {
		if !announcedAs(replica, other) && !announcedAs(replica, known) {
			t.Errorf("replica announced as %q, want %s or %s", replica, other, known)
		}
	}
}

// announcedAs reports whether a replica's line in the primary's INFO has that
// address.
func announcedAs(line, addr string) bool {
	host, port, _ := strings.Cut(addr, ":")
	return strings.HasPrefix(line, "ip="+host+",port="+port+",")
}

// If only the Sentinels cannot reach the primary, it is replaced without
// knowing it.
func TestNetwork_SplitBrain(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	s := processtest.Start(t, networkSpec)
	setRoute(t, s, env.Sentinels, "primary", blackhole)
	promoted := awaitFailover(t, s)
	ctx, cancel := context.WithTimeout(t.Context(), envtest.Timeout)
	defer cancel()
	first := envtest.Client(t, s, s.Network.Redis(env.Clients[0]).NATMap[s.Redis.Primary])
	if err := first.Set(ctx, "key", "of the old primary", 0).Err(); err != nil {
		t.Errorf("the old primary rejects writes: %v", err)
	}
	second := envtest.Client(t, s, s.Network.Redis(env.Clients[1]).NATMap[promoted])
	if err := second.Set(ctx, "key", "of the new primary", 0).Err(); err != nil {
		t.Errorf("the new primary rejects writes: %v", err)
	}
	setRoute(t, s, env.Sentinels, "primary", healthy)
	envtest.AwaitReplicaOf(t, s, s.Redis.Primary, promoted)
	if got, err := first.Get(ctx, "key").Result(); got != "of the new primary" || err != nil {
		t.Errorf("the old primary has %q: %v", got, err)
	}
}
