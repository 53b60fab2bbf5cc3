package envtest

import (
	"testing"
	"time"

	"lockcost/env"
)

// CheckCluster checks that each shard of a cluster owns the keys that the stack says it
// does, and that its replicas acknowledge writes. It returns the fastest SET and WAIT.
func CheckCluster(t *testing.T, s *env.Stack) time.Duration {
	t.Helper()
	if got := len(s.Redis.Shards); got != env.ClusterShards {
		t.Fatalf("got %d shards, want %d", got, env.ClusterShards)
	}
	fastest := Timeout
	for _, shard := range s.Redis.Shards {
		view := &env.Stack{Redis: env.Redis{Primary: shard.Primary, Replicas: shard.Replicas}}
		for _, slot := range []int{shard.Slots[0].Start, shard.Slots[0].End} {
			start := time.Now()
			if n, err := SetAndWait(t, view, env.SlotTag(slot), time.Second); int(n) != len(shard.Replicas) || err != nil {
				t.Errorf("slot %d on %s: WAIT = %d, %v; want %d", slot, shard.Primary, n, err, len(shard.Replicas))
			}
			fastest = min(fastest, time.Since(start))
		}
	}
	return fastest
}

func testCluster(t *testing.T, start Start) {
	s := start(t, env.Spec{Topology: env.TopologyCluster, Replicas: 1, DownAfter: time.Minute})
	CheckCluster(t, s)
	expectSettings(t, s, map[string]map[string]string{"primary": {"cluster-node-timeout": "60000"}})
}
