package load

import (
	"context"
	"errors"
	"math"
	"testing"

	"lockcost/results/latency"
)

// At random, the gaps between whole operations are geometric. With every fourth one, none would follow another.
func TestPlan_PartialIsDrawnAtRandom(t *testing.T) {
	const slots = 100_000
	p, other := Plan{PartialRatio: 0.75, Seed: 7}, Plan{PartialRatio: 0.75, Seed: 8}
	var whole, adjacent, inBoth float64
	for slot := range int64(slots) {
		if p.Partial(slot) {
			continue
		}
		if whole++; !p.Partial(slot + 1) {
			adjacent++
		}
		if !other.Partial(slot) {
			inBoth++
		}
	}
	for name, got := range map[string]float64{
		"all slots": whole / slots, "those after a whole one": adjacent / whole, "those with another seed": inBoth / whole,
	} {
		if math.Abs(got-0.25) > 0.01 {
			t.Errorf("%.3f of %s are whole, want a quarter", got, name)
		}
	}
}

func TestRun_PartialCountsOnlyForTheAcquire(t *testing.T) {
	p := plan()
	p.PartialRatio = 0.75
	r := mustRun(t, p, func(_ context.Context, o *Op) error {
		if o.End(0); !o.Partial && o.Slot%2 == 0 {
			return errors.New("broken")
		}
		return nil
	})
	var whole, failed int64
	for slot := range r.Offered {
		if !p.Partial(slot) {
			whole, failed = whole+1, failed+1-slot%2
		}
	}
	if r.Offered != 500 || r.Whole.Offered != whole || r.Whole.FailedLate != failed || r.Done != 500-failed {
		t.Errorf("got %+v, of which %+v are whole; want %d whole ones, and %d failures", r.Counts, r.Whole, whole, failed)
	}
	acquires := r.Recorded[latency.SpanAcquireIntended].Count
	jobs := r.Recorded[latency.SpanJobIntended].Count + r.Recorded[latency.SpanRefused].Count
	if acquires != 500 || jobs != whole {
		t.Errorf("got %d acquires and %d jobs, want 500 and %d", acquires, jobs, whole)
	}
}
