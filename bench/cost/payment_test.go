package cost

import (
	"slices"
	"strings"
	"testing"
	"time"

	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
)

// The test ends before the rounds, which would take a minute with such a payment.
func TestTestbed_SkipsAPaymentThatOutgrowsItsOwnLedger(t *testing.T) {
	envtest.Long(t)
	plan := runPlan(t, "setnx", "insert-first", "idempotent")
	plan.Rate, plan.Hold, plan.Ledger = 1000, 2*time.Second, true
	testbed, err := NewTestbed(t.Context(), plan, processtest.Start(t, plan.Spec()), func(string) {})
	noError(t, err)
	defer func() { noError(t, testbed.Close(t.Context())) }()
	if len(testbed.Paths) != 3 || slices.ContainsFunc(testbed.Paths, plan.holdsConnection) {
		t.Errorf("got %d paths, want ping, setnx and idempotent", len(testbed.Paths))
	}
	jobs := testbed.skippedJobs
	if len(jobs) != 1 || jobs[0].LockOf != "setnx" || !strings.Contains(jobs[0].Reason, "lower --rate or --hold") {
		t.Errorf("skipped %+v, want insert-first with the lock of setnx, and advice that suits lockcost's servers", jobs)
	}
}
