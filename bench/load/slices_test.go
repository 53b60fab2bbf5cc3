package load

import (
	"slices"
	"testing"
	"time"
)

func TestRotation_BalancedAndShuffled(t *testing.T) {
	const jobs, cycles, slice = 4, 50, 100 * time.Millisecond
	rotation := newRotation(Plan{Warmup: time.Second, Duration: jobs * cycles * slice, Slice: slice}, jobs)
	orders := map[[jobs]int]bool{}
	for cycle := range cycles {
		var order [jobs]int
		for i := range order {
			start := time.Second + time.Duration(cycle*jobs+i)*slice
			order[i] = rotation.job(start)
			if rotation.job(start+slice-1) != order[i] {
				t.Fatalf("the job changes within the slice at %v", start)
			}
		}
		orders[order] = true
		slices.Sort(order[:])
		if order != [jobs]int{0, 1, 2, 3} {
			t.Errorf("cycle %d has jobs %v, want each once", cycle, order)
		}
	}
	if len(orders) < 12 {
		t.Errorf("%d distinct orders in %d cycles, want most of the 24", len(orders), cycles)
	}
}
