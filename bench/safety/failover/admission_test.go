package failover

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"lockcost/env"
	"lockcost/workloads"
)

// admitted returns how many trials with the same needs run at once.
func admitted(t *testing.T, total, needs resources) (n int) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		for room := newAdmission(total); ; n++ {
			if _, err := room.admit(ctx, needs); err != nil {
				return
			}
		}
	})
	return n
}

func TestAdmission_FitsAnyMachine(t *testing.T) {
	const ledger = 2000
	plan := DefaultPlan()
	path, err := workloads.Find("setnx")
	if err != nil {
		t.Fatal(err)
	}
	plan.Paths, plan.Untimed = []workloads.Path{path}, true
	plan.Scenarios = Core(env.TopologySentinel, plan.Paths)
	needs := plan.cells()[0].needs()
	for _, files := range []int{100, 1024, 1 << 20} {
		fewest := 1
		for cpus := 1; cpus <= 256; cpus++ {
			n := admitted(t, resources{trialsPerCPU * cpus, ledger, files}, needs)
			if n < fewest || n > 1 && (n*needs[ledgerConnections] > ledger || n*needs[openFiles] > files) {
				t.Fatalf("%d CPUs and %d files: got %d trials of %v, want at least %d, and no more than fit",
					cpus, files, n, needs, fewest)
			}
			fewest = n
		}
	}
	if n := admitted(t, resources{2 * trialsPerCPU, ledger, 1 << 20}, needs); n != 2*trialsPerCPU {
		t.Errorf("got %d trials of %v on two CPUs, want %d", n, needs, 2*trialsPerCPU)
	}
}
