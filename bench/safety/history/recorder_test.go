package history

import (
	"cmp"
	"slices"
	"sync"
	"testing"
)

func TestRecorder_Concurrent(t *testing.T) {
	const workers, each = 8, 3000
	var recorder Recorder
	var running sync.WaitGroup
	for worker := range int64(workers) {
		running.Go(func() {
			for i := range int64(each) {
				// The later added, the earlier returned.
				recorder.Add(grant(worker*each+i, 0, each-i, 1, never))
				if i%1000 == 0 {
					recorder.Ops()
				}
			}
		})
	}
	running.Wait()
	clear(recorder.Ops()) // it is a copy
	ops := recorder.Ops()
	orders := make(map[int64]bool)
	for i := range ops {
		orders[ops[i].Order] = true
	}
	if len(ops) != workers*each || len(orders) != workers*each {
		t.Errorf("%d operations on %d orders, want %d", len(ops), len(orders), workers*each)
	}
	if !slices.IsSortedFunc(ops, func(a, b Op) int { return cmp.Compare(a.Acquire.ReturnedNS, b.Acquire.ReturnedNS) }) {
		t.Error("operations are not sorted by return time")
	}
}
