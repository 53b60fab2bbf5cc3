package failover

import (
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/results/safety"
)

func clusterCell(t *testing.T, scenario, path string, replicas int) *cell {
	t.Helper()
	p := DefaultPlan()
	p.Topology, p.DownAfter, p.Replicas = env.TopologyCluster, DefaultNodeTimeout, replicas
	return cellOf(t, p, scenario, path)
}

func TestCluster_Outcomes(t *testing.T) {
	envtest.Long(t)
	tests := []struct {
		scenario, path string
		replicas       int
		losesLocks     bool
		wantError      string // evidence that clients met the fault
	}{
		{"crash-unreplicated", "setnx", 1, true, ""},
		{"crash-unreplicated", "setnx-wait", 2, false, ""},
		{"minority-primary", "setnx", 1, true, "redis-clusterdown"},
		{"cluster-failover:lagging", "setnx", 1, false, ""},
		{"cluster-failover:takeover", "setnx", 1, true, ""},
		{"slot-migration", "fencing", 1, false, "redis-tryagain"},
	}
	for _, v := range []processtest.Version{processtest.Installed, processtest.NewestValkey()} {
		t.Run(v.Name, func(t *testing.T) {
			envtest.Weekly(t, "valkey-9")
			common := newShared(t, v.Program(t))
			var g errgroup.Group
			g.SetLimit(3)
			for _, test := range tests {
				c := clusterCell(t, test.scenario, test.path, test.replicas)
				g.Go(func() error {
					o, err := runCell(t, c, common)
					if err != nil {
						return err
					}
					checkClusterTrial(t, c.label(), o.trial, test.losesLocks)
					if test.wantError != "" && o.trial.Errors[test.wantError] == 0 {
						t.Errorf("%s: errors = %v, want %s", c.label(), o.trial.Errors, test.wantError)
					}
					return nil
				})
			}
			if err := g.Wait(); err != nil {
				t.Error(err)
			}
		})
	}
}

func checkClusterTrial(t *testing.T, label string, trial safety.Trial, losesLocks bool) {
	t.Helper()
	for _, event := range []safety.Event{safety.LostGrant, safety.DoubleGrant, safety.RecordedTwice} {
		n, checked := trial.Events[event]
		if !checked && losesLocks && event == safety.LostGrant {
			continue // not counted if the failover outlasts the hold time
		}
		if !checked || (n > 0) != losesLocks {
			t.Errorf("%s: %s = %d (checked: %v), want any: %v", label, event, n, checked, losesLocks)
		}
	}
	for _, timing := range safety.Timings {
		if trial.Times[timing] <= 0 {
			t.Errorf("%s: times = %v, want %s", label, trial.Times, timing)
		}
	}
}

// With a replica RTT, the primaries announce the addresses of their proxies.
func TestCluster_CrashWithReplicaRTT(t *testing.T) {
	envtest.Long(t)
	envtest.Weekly(t)
	c := clusterCell(t, steadyName, "setnx", 1)
	c.rtt, c.load.Rate = 10*time.Millisecond, 50
	o := mustRun(t, c, newShared(t, ""))
	if o.trial.Times[safety.FirstWrite] <= 0 || o.trial.OutageOpen {
		t.Errorf("times = %v, want a grant by the new primary", o.trial.Times)
	}
}

func TestCluster_CoversEveryFaultClass(t *testing.T) {
	p := newPlan(t, func(p *Plan) { p.Topology, p.Replicas = env.TopologyCluster, 2 })
	for class, c := range p.coverage(findPath(t, "watchdog")) {
		if len(c.Scenarios) == 0 {
			t.Errorf("no core scenario for class %s", class)
		}
	}
}
