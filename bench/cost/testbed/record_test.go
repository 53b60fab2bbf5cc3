package testbed

import (
	"cmp"
	"testing"

	"lockcost/bench/cost/internal/costtest"
	"lockcost/results"
	"lockcost/workloads"
)

// Package results must not import workloads, so it derives what a path does from its name. The two must agree.
func TestFormOf_MatchesCatalog(t *testing.T) {
	paths := workloads.Catalog()
	for _, name := range []string{
		"setnx-wait:round-trips=1", "setnx-wait:round-trips=2", "setnx-wait:pool=shared", "setnx-wait:pool=4",
		"setnx-wait:pool=shared:round-trips=1", "setnx-then-wait:guard=claim:provider-key=yes", "combined:round-trips=2",
		"idempotent:key=marker", "idempotent:key=charge", "setnx:guard=none", "setnx:guard=marker:provider-key=no",
		"conditional:provider-key=intent", "intent:provider-key=intent",
	} {
		paths = append(paths, costtest.Find(t, name))
	}
	for _, path := range paths {
		for _, pool := range []int{0, 8, workloads.SharedPool} {
			wait := results.NoWait
			switch {
			case path.AcquireRoundTrips(workloads.Settings{Pool: pool}) == 2:
				wait = results.WaitAfterReply
			case path.WaitsForReplicas():
				wait = results.WaitInPipeline
			}
			got := results.FormOf(path.Label(), pool == workloads.SharedPool)
			if lockless := path.Service() == nil && !path.Control; (got.Lock == "") != lockless || got.Wait != wait ||
				cmp.Or(got.Guard, "none") != path.Guard().Name || got.ProviderKey != path.SendsProviderKey() ||
				got.Intent != path.StoresIntent() || (got.Intent || got.OrderIntent) != path.ConfirmsIntent() {
				t.Errorf("%s with the pool %d: got %+v, which is not what the path does", path.Label(), pool, got)
			}
		}
	}
}
