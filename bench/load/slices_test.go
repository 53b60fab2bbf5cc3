package load

import (
	"context"
	"errors"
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
			if order[i] = rotation.job(start); rotation.job(start+slice-1) != order[i] {
				t.Fatalf("the job changes within the slice at %v", start)
			}
		}
		orders[order] = true
		if slices.Sort(order[:]); order != [jobs]int{0, 1, 2, 3} {
			t.Errorf("cycle %d has jobs %v, want each once", cycle, order)
		}
	}
	if len(orders) < 12 {
		t.Errorf("%d distinct orders in %d cycles, want most of the 24", len(orders), cycles)
	}
}

func TestInterleave_SeparateRecordings(t *testing.T) {
	succeed := Operation(func(context.Context, *Op) error { return nil })
	fail := Operation(func(context.Context, *Op) error { return errors.New("failed") })
	plan := Plan{Rate: 500, Warmup: 20 * time.Millisecond, Duration: 400 * time.Millisecond, Slice: 50 * time.Millisecond,
		Workers: 64, Timeout: time.Minute}
	r, err := Interleave(t.Context(), plan, []Job{succeed.Job, fail.Job})
	if err != nil {
		t.Fatal(err)
	}
	if got := [...]int64{r[0].Offered, r[0].Done, r[1].Offered, r[1].Failed["error"]}; got != [...]int64{100,
		100, 100, 100} {
		t.Errorf("offered, done, offered, failed = %v, want 100 each", got)
	}
}
