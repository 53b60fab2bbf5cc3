package testbed

import (
	"maps"
	"runtime"
	"testing"

	"lockcost/bench/cost/internal/costtest"
	"lockcost/bench/internal/experiment"
	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/workloads/ledger"
)

func TestAudit_WrongData(t *testing.T) {
	t.Parallel()
	stack := processtest.Start(t, env.Spec{Ledger: true})
	plan := faultPlan(costtest.Find(t, "setnx"))
	plan.Ledger, plan.Keys = true, 1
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
	data := testbed.namespace.Allocate(plan.load(s), s.Effect)
	testbed.namespace.Heat(data, plan.Keys, plan.HotShare, plan.AcquireTimeout)
	if err := data.Seed(t.Context()); err != nil {
		t.Fatal(err)
	}
	guard := ledger.OnAccount(open[0].Guard, data.Hot.FirstAccount)
	for range 2 { // both as if the account had spent nothing
		if _, err := guard.Charge(t.Context(), ledger.Order{ID: data.Order(data.Slots - 1)}, 0); err != nil {
			t.Fatal(err)
		}
	}
	want := map[latency.AnomalyKind]int64{latency.DuplicateCharge: 1, latency.MissingCharge: 2, latency.LostUpdate: 1}
	if got, err := data.Audit(t.Context(), 3); !maps.Equal(got, want) || err != nil {
		t.Errorf("got %v, %v; want %v", got, err, want)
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
