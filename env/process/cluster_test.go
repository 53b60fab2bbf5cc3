package process_test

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
			test(t, processtest.StartWith(t, process.Provider{RedisServer: v.Program(t)}, spec))
		})
	}
}

func TestCluster_ReplicaRTT(t *testing.T) {
	const rtt = 50 * time.Millisecond
	onClusters(t, env.Spec{Delays: true}, func(t *testing.T, s *env.Stack) {
		for _, want := range []time.Duration{rtt, 0} {
			setRTT(t, s, want, 0)
			if got := envtest.CheckCluster(t, s); (got > rtt/2) != (want > 0) {
				t.Errorf("WAIT takes %v, want about %v", got, want)
			}
			s.Redis.Via = s.Delayer.Via()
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
		envtest.CheckCluster(t, s)
		setRoute(t, s, "replica-1", "primary-1", blackhole)
		if n, err := envtest.SetAndWait(t, s, env.SlotTag(0), 200*time.Millisecond); n != 0 || err != nil {
			t.Errorf("WAIT with a blackholed replica = %d, %v; want 0", n, err)
		}
		if err := s.Network.Check(t.Context()); err != nil {
			t.Error(err)
		}
	})
}
