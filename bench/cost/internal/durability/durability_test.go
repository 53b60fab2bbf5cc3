package durability

import (
	"testing"

	"lockcost/bench/cost/internal/costtest"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/workloads"
)

func TestDurability_ByServerSettings(t *testing.T) {
	redis := map[string]string{"appendonly": "no", "appendfsync": "everysec"}
	always := map[string]string{"appendonly": "yes", "appendfsync": "always"}
	yes, no := map[string]string{"fsync": "yes"}, map[string]string{"fsync": "no"}
	servers := func(redis, quorum map[string]string) []results.Server {
		all := []results.Server{{Name: "primary", Settings: redis}, {Name: "replica-1", Settings: redis},
			{Name: "sentinel-1"}, {Name: "ledger"}}
		for _, name := range []string{"etcd-1", "etcd-2", "etcd-3", "zookeeper-1", "zookeeper-2", "zookeeper-3"} {
			all = append(all, results.Server{Name: name, Settings: quorum})
		}
		for _, name := range []string{"redlock-1", "redlock-2", "redlock-3", "redlock-4", "redlock-5"} {
			all = append(all, results.Server{Name: name, Settings: redis})
		}
		return all
	}
	defaults, strict, relaxed := servers(redis, yes), servers(always, yes), servers(redis, no)
	for _, c := range []struct {
		spec    string
		servers []results.Server
		want    latency.Durability
	}{
		{"setnx", defaults, latency.Durability{Memory: 1, Nodes: 2}},
		{"setnx", strict, latency.Durability{Memory: 1, Disk: 1, Nodes: 2}},
		{"setnx-wait", defaults, latency.Durability{Memory: 2, Nodes: 2}},
		{"setnx-wait", strict, latency.Durability{Memory: 2, Disk: 2, Nodes: 2}},
		{"waitaof", defaults, latency.Durability{Memory: 2, Disk: 2, Nodes: 2}}, // AOF is enabled just for this path
		{"redlock", defaults, latency.Durability{Memory: 3, Nodes: 5}},
		{"redlock", strict, latency.Durability{Memory: 3, Disk: 3, Nodes: 5}},
		{"etcd", defaults, latency.Durability{Memory: 2, Disk: 2, Nodes: 3}},
		{"zookeeper", relaxed, latency.Durability{Memory: 2, Nodes: 3}},
		{"fencing:token=etcd", defaults, latency.Durability{Memory: 1, Nodes: 2}},
		{"combined", defaults, latency.Durability{Memory: 2, Nodes: 2}},
	} {
		got := Of(costtest.Find(t, c.spec), results.Environment{Servers: c.servers},
			workloads.Settings{LockSettings: workloads.DefaultLockSettings()})
		if got == nil || *got != c.want {
			t.Errorf("%s: got %v, want %v", c.spec, got, &c.want)
		}
	}
	for _, spec := range []string{"null", "ping", "optimistic"} {
		if got := Of(costtest.Find(t, spec), results.Environment{Servers: strict}, workloads.Settings{}); got != nil {
			t.Errorf("%s: got %v, want nil without a lock or a ledger", spec, got)
		}
	}
}
