package testbed

import (
	"testing"
	"time"

	"lockcost/bench/cost/internal/costtest"
	"lockcost/env"
	"lockcost/env/process/processtest"
	"lockcost/workloads/lock/etcd"
	"lockcost/workloads/lock/zookeeper"
)

// A lost session is reported even if no operation failed.
func TestMeasure_SessionLost(t *testing.T) {
	t.Parallel()
	const ttl = time.Second
	stack := processtest.Start(t, env.Spec{Services: env.Services{etcd.Servers: 1, zookeeper.Servers: 1}, MinSession: ttl})
	for path, node := range map[string]string{"etcd": "etcd-1", "zookeeper": "zookeeper-1"} {
		for _, lose := range []bool{false, true} {
			plan := faultPlan(costtest.Find(t, path))
			plan.Rate = 20
			plan.Duration = time.Second
			if lose {
				plan.TTL = ttl // otherwise it is long enough to survive a stall of the machine
				plan.Duration += 3 * ttl
			}
			round := measureWithFault(t, stack, plan, duringRun, func() {
				if lose {
					pauseNode(t, stack, node, 2*ttl)
				}
			})
			if anyHasPrefix(round.Warnings, "sessions lost: ") != lose {
				t.Errorf("%s, session lost = %v: got warnings %q", path, lose, round.Warnings)
			}
		}
	}
}

func pauseNode(t *testing.T, stack *env.Stack, node string, d time.Duration) {
	t.Helper()
	if err := stack.Faults.Pause(node); err != nil {
		t.Fatal(err)
	}
	time.Sleep(d)
	if err := stack.Faults.Resume(node); err != nil {
		t.Fatal(err)
	}
}
