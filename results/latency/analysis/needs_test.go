package analysis

import (
	"testing"

	"lockcost/results/latency"
	"lockcost/results/resultstest"
)

// The jobs of resultstest.Sweep take as long in the database at every rate, so a sweep up to the lower rate is the
// truth.
func TestNeedsAt_AgreesWithASweepOfThatRate(t *testing.T) {
	sweep := func(rates ...float64) *latency.Record {
		r := resultstest.Sweep()
		r.Plan.HoldNS, r.Plan.Sweep.RatesPerS, r.Plan.Sweep.Paths[2].HoldsTransaction = 40e6, rates, true
		if err := SummarizeRecord(r); err != nil {
			t.Fatal(err)
		}
		return r
	}
	both, low := sweep(1000, 3000), sweep(1000)
	for i, c := range both.Capacity {
		got, want := NeedsAt(c, both.Plan, 1000), NeedsAt(low.Capacity[i], low.Plan, 1000)
		if want.RedisCPURatio = 0; got != want {
			t.Errorf("%s: got %+v, want %+v", c.Name, got, want)
		}
		peak := NeedsAt(c, both.Plan, 3000)
		if peak.LockPool != c.LockPool.Size || peak.RedisCPURatio == 0 || peak.HeldLedgerPool <= got.HeldLedgerPool {
			t.Errorf("%s: got %+v at the highest rate, want what was stored, and more than %+v", c.Name, peak, got)
		}
	}
}
