package assembly_test

import (
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process"
	"lockcost/env/process/processtest"
)

// onClusters runs a test on a cluster of the oldest and of the newest server.
func onClusters(t *testing.T, spec env.Spec, test func(*testing.T, *env.Stack)) {
	envtest.Long(t)
	spec.Topology = env.TopologyCluster
	spec.Replicas = 1
	for _, v := range []processtest.Version{processtest.Installed, processtest.NewestValkey()} {
		t.Run(v.Name, func(t *testing.T) {
			t.Parallel()
			test(t, processtest.StartWith(t, process.Backend{RedisServer: v.Program(t)}, spec))
		})
	}
}

func TestCluster_ReplicaRTT(t *testing.T) {
	envtest.Long(t)
	envtest.Idle(t)
	envtest.Retry(t, testClusterReplicaRTT)
}

func testClusterReplicaRTT(t *testing.T, times *envtest.Times) {
	const rtt = 50 * time.Millisecond
	onClusters(t, env.Spec{Delays: true}, func(t *testing.T, s *env.Stack) {
		for _, want := range []time.Duration{rtt, 0} {
			setRTT(t, s, want, 0)
			if got := checkCluster(t, s); (got > rtt/2) != (want > 0) {
				times.Errorf("WAIT takes %v, want about %v", got, want)
			}
			s.Redis.NATMap = s.Delayer.NATMap()
			announced, err := env.ReadShards(t.Context(), envtest.Client(t, s, s.Redis.Primary))
			if err != nil {
				t.Fatal(err)
			}
			for i, shard := range announced {
				if got, want := s.Redis.DialAddr(shard.Primary), s.Redis.Shards[i].Primary; got != want {
					t.Errorf("clients dial %s for shard %d, want %s", got, i, want)
				}
			}
		}
	})
}

// All nodes dial the same announced address, but each has a route of its own.
func TestCluster_RoutesArePerNode(t *testing.T) {
	onClusters(t, env.Spec{Network: true}, func(t *testing.T, s *env.Stack) {
		setRoute(t, s, "replica-2", "primary-1", blackhole)
		checkCluster(t, s)
		setRoute(t, s, "replica-1", "primary-1", blackhole)
		if n, err := setAndWait(t, s, env.SlotTag(0), 200*time.Millisecond); n != 0 || err != nil {
			t.Errorf("WAIT with a blackholed replica = %d, %v; want 0", n, err)
		}
		if err := s.Network.Check(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

// checkCluster checks that each shard of a cluster owns the keys that the stack says it
// does, and that its replicas acknowledge writes. It returns the fastest SET and WAIT.
func checkCluster(t *testing.T, s *env.Stack) time.Duration {
	t.Helper()
	if got := len(s.Redis.Shards); got != env.ClusterShards {
		t.Fatalf("got %d shards, want %d", got, env.ClusterShards)
	}
	fastest := envtest.Timeout
	for _, shard := range s.Redis.Shards {
		view := &env.Stack{Redis: env.Redis{Primary: shard.Primary, Replicas: shard.Replicas}}
		for _, slot := range []int{shard.Slots[0].Start, shard.Slots[0].End} {
			start := time.Now()
			if n, err := setAndWait(t, view, env.SlotTag(slot), time.Second); int(n) != len(shard.Replicas) || err != nil {
				t.Errorf("slot %d on %s: WAIT = %d, %v; want %d", slot, shard.Primary, n, err, len(shard.Replicas))
			}
			fastest = min(fastest, time.Since(start))
		}
	}
	return fastest
}

func TestBackend_Cluster(t *testing.T) { forEachBackend(t, testCluster) }

func testCluster(t *testing.T, start starter) {
	s := start(t, env.Spec{Topology: env.TopologyCluster, Replicas: 1, DownAfter: time.Minute})
	checkCluster(t, s)
	expectSettings(t, s, map[string]map[string]string{"primary": {"cluster-node-timeout": "60000"}})
}
