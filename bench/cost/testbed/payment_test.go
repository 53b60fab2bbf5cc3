package testbed

import (
	"slices"
	"strings"
	"testing"
	"time"

	"lockcost/bench/cost/internal/costtest"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
)

// The test ends before the rounds, which would take a minute with such a payment.
func TestTestbed_SkipsAPaymentThatOutgrowsItsOwnLedger(t *testing.T) {
	envtest.Long(t)
	plan := faultPlan(costtest.Find(t, "setnx"))
	plan.Paths = append(plan.Paths, costtest.Find(t, "insert-first"), costtest.Find(t, "idempotent"))
	plan.Rate, plan.Hold, plan.Ledger, plan.RelaxedLedger = 1000, 2*time.Second, true, true
	demands := Demands{PaymentRate: plan.Rate, SkipJobs: true}
	testbed, err := New(t.Context(), plan, demands, processtest.Start(t, plan.Spec()), func(string) {})
	costtest.NoError(t, err)
	defer func() { costtest.NoError(t, testbed.Close(t.Context())) }()
	if len(testbed.Paths) != 3 || slices.ContainsFunc(testbed.Paths, plan.holdsConnection) {
		t.Errorf("got %d paths, want ping, setnx and idempotent", len(testbed.Paths))
	}
	jobs := testbed.SkippedJobs
	if len(jobs) != 1 || jobs[0].LockOf != "setnx" || !strings.Contains(jobs[0].Reason, "lower --rate or --hold") {
		t.Errorf("skipped %+v, want insert-first with the lock of setnx, and advice that suits lockcost's servers", jobs)
	}
}
