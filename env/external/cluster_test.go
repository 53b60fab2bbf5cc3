package external_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/external"
	"lockcost/env/process/processtest"
)

func TestStart_Cluster(t *testing.T) {
	envtest.Long(t)
	s := processtest.Start(t, env.Spec{Topology: env.TopologyCluster, Replicas: 1})
	seed, last := s.Redis.Primary, s.Redis.Shards[2]
	backend := external.Backend{Redis: seed}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	if diff := cmp.Diff(s.Redis.Shards, start(t, backend, env.Spec{}).Redis.Shards); diff != "" {
		t.Errorf("shards (-want +got):\n%s", diff)
	}
	wantError(t, backend, env.Spec{Replicas: 2}, "needs 2")
	wantError(t, external.Backend{Redis: "redis://" + seed + "/1"}, env.Spec{}, "cluster mode")
	wantError(t, external.Backend{Redis: seed, Sentinels: []string{seed}}, env.Spec{}, "is not a Sentinel")
	wantError(t, external.Backend{Redis: seed, RedlockNodes: []string{last.Primary}}, env.Spec{}, "standalone")
	wantError(t, external.Backend{Redis: seed, NATMap: []string{last.Primary + "=127.0.0.1:1"}}, env.Spec{},
		"127.0.0.1:1", "--nat-map "+last.Primary)

	must(s.Faults.Kill(s.NodeAt(last.Replicas[0]).Name))
	if found := start(t, backend, env.Spec{}); len(found.Nodes) != 5 {
		t.Errorf("got %d nodes with a replica down, want 5", len(found.Nodes))
	}

	admin := envtest.Client(t, s, seed)
	must(admin.ACLSetUser(t.Context(), "default", "-cluster").Err())
	wantError(t, backend, env.Spec{}, "+cluster|slots")
	must(admin.ACLSetUser(t.Context(), "default", "+cluster", "-info").Err())
	if !start(t, backend, env.Spec{}).Redis.IsCluster() {
		t.Error("the cluster was not detected without INFO")
	}

	must(admin.ClusterDelSlots(t.Context(), 7).Err())
	wantError(t, backend, env.Spec{}, "no primary for 1 of its 16384 slots")
}
