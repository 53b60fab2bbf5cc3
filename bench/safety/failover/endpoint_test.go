package failover

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"lockcost/bench/safety/history"
	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/results/safety"
)

// redissonCell returns a cell in which Redisson reads a file with the given text.
func redissonCell(t *testing.T, scenario, text string) *cell {
	t.Helper()
	c := newCell(t, scenario, "redisson")
	file := filepath.Join(t.TempDir(), "redisson.yaml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	c.path = c.path.WithConfig(file)
	return c
}

// Behind one address Redisson does not wait for replicas, and loses locks as setnx does.
func TestEndpoint_Crash(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	common := newShared(t, "")
	for _, c := range []*cell{
		newCell(t, "crash-unreplicated", "setnx"),
		redissonCell(t, "crash-unreplicated", "singleServerConfig:\n  address: redis://192.0.2.1:6379\n"),
	} {
		c.plan.Topology, c.plan.TTL = env.TopologyEndpoint, c.load.Hold+2*time.Second // orphaned locks expire sooner
		t.Run(c.path.Label(), func(t *testing.T) {
			envtest.Weekly(t, "redisson")
			t.Parallel()
			o := mustRun(t, c, common)
			if o.trial.Events[safety.LostGrant] == 0 {
				t.Errorf("events = %v, want lost locks", o.trial.Events)
			}
			promotion := o.ops.FaultNS + o.trial.Times[safety.FirstWrite]
			if !slices.ContainsFunc(o.ops.Ops, func(op history.Op) bool {
				return op.Acquire.InvokedNS > promotion && op.Acquire.Result == history.Granted
			}) {
				t.Error("the endpoint led no client to the new primary")
			}
		})
	}
}

// The client on the primary's side of a partition keeps the mode of its file, and still does not
// learn of the failover.
func TestPartition_RedissonWithSentinels(t *testing.T) {
	envtest.Long(t)
	envtest.Weekly(t)
	t.Parallel()
	c := redissonCell(t, "partition", "sentinelServersConfig: {}\n")
	c.plan.TTL = c.load.Hold + 2*time.Second
	c.scenario.After = []step{outlastPartition, heal} // the demotion would take another 10 s
	o := mustRun(t, c, newShared(t, ""))
	if o.trial.Events[safety.DoubleGrant] == 0 {
		t.Errorf("events = %v, want double grants", o.trial.Events)
	}
}
