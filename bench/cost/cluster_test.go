package cost

import (
	"strings"
	"testing"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process"
	"lockcost/env/process/processtest"
	"lockcost/plots/latencytext"
)

// The address of one node, even a replica, is enough to measure all shards.
func TestRun_ExternalCluster(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	for _, v := range []processtest.Version{processtest.Installed, processtest.NewestValkey()} {
		t.Run(v.Name, func(t *testing.T) {
			envtest.Weekly(t, "valkey-9")
			stack := envtest.StartWith(t, process.Backend{RedisServer: v.Program(t)},
				env.Spec{Topology: env.TopologyCluster, Replicas: 1}, processtest.SkipIfMissing)
			record := runDefaultPaths(t, stack.Redis.Shards[1].Replicas[0], allPaths)
			if got, want := latencytext.Headline(record), "Cluster, 3 shards with 1 replica each"; !strings.Contains(got, want) {
				t.Errorf("headline = %q, want it to contain %q", got, want)
			}
			for _, shard := range stack.Redis.Shards {
				info, err := envtest.Client(t, stack, shard.Primary).Info(t.Context(), "everything").Result()
				if err != nil {
					t.Fatal(err)
				}
				fields := env.ParseInfo(info)
				// The preflight check sends one INCR; further ones come from fencing.
				if incr := fields["cmdstat_incr"]; incr == "" || strings.HasPrefix(incr, "calls=1,") {
					t.Errorf("shard %s: INCR statistics are %q, want load", shard.Primary, incr)
				}
				if moved := fields["errorstat_MOVED"]; moved != "" {
					t.Errorf("shard %s sent MOVED (%s), want none", shard.Primary, moved)
				}
				checkNoKeys(t, shard.Primary)
			}
		})
	}
}
