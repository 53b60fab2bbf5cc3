package cost

import (
	"runtime"
	"testing"

	"lockcost/bench/internal/experiment"
	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/results"
	"lockcost/workloads/ledger"
)

// The audit must also cover hot orders, which are paid during the warm-up.
func TestAudit_DuplicateCharge(t *testing.T) {
	stack := processtest.Start(t, env.Spec{Ledger: true})
	for _, orders := range []int{0, 1} {
		plan := faultPlan(mustFind(t, "setnx"))
		plan.Ledger = true
		plan.Orders = orders
		testbed, err := openTestbed(t.Context(), plan, stack)
		if err != nil {
			t.Fatal(err)
		}
		defer testbed.Close(t.Context())
		s := schedule(plan, results.Network{})
		open, err := testbed.open(t.Context(), s.Conditions, s.Paths...)
		if err != nil {
			t.Fatal(err)
		}
		defer open.close()
		task := task{testbed.namespace.allocate(plan, plan.load(s), s.Effect), open.paths[0]}
		if err := task.seed(t.Context()); err != nil {
			t.Fatal(err)
		}
		last := task.order(task.slots - 1)
		for range 2 {
			if _, err := task.session.Guard.Charge(t.Context(), ledger.Order{ID: last}, 0); err != nil {
				t.Fatal(err)
			}
		}
		wantMissing := int64(2 - 2*orders) // of three jobs; with hot orders, most jobs charge nothing
		if duplicated, missing, err := task.audit(t.Context(), 3); duplicated != 1 || missing != wantMissing || err != nil {
			t.Errorf("%d hot orders: got %d duplicated, %d missing, %v; want 1, %d",
				orders, duplicated, missing, err, wantMissing)
		}
	}
}

func TestOpenTestbed_NoLeakOnError(t *testing.T) {
	const attempts = 20
	stack := &env.Stack{
		Owned: true, Ledger: "user@tcp(127.0.0.1:1)/absent", Nodes: []env.Node{{Name: "ledger", Kind: env.KindLedger}},
	}
	before := runtime.NumGoroutine()
	for range attempts {
		if _, err := openTestbed(t.Context(), Plan{Ledger: true}, stack); err == nil {
			t.Fatal("got no error for an unreachable ledger")
		}
	}
	envtest.Eventually(t, "goroutines exit", func() error {
		leaked := runtime.NumGoroutine() - before
		return experiment.ErrorIf(leaked >= attempts, "%d goroutines leaked in %d attempts", leaked, attempts)
	})
}

func TestDataset_RandomKeys(t *testing.T) {
	d := &dataset{distinct: 10}
	collisions := 0
	for slot := range int64(10_000) {
		if d.key(slot) == d.key(slot+1) {
			collisions++
		}
	}
	if collisions < 900 || collisions > 1100 {
		t.Errorf("%d of 10,000 consecutive slots share a key, want about a tenth", collisions)
	}
}
