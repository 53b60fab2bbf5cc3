package history

import (
	"slices"
	"sync"
)

// Recorder collects the operations of a running trial. It is safe for concurrent use,
// and the zero value is ready to use.
//
// Add every operation, even one that was canceled, with the steps that it
// reached. If a grant were missing, another one could wrongly look like the
// latest.
type Recorder struct {
	mu sync.Mutex
	// batches has one element for each call of Add. A single flat slice would copy every operation when it
	// grows, which would block the workers for milliseconds.
	batches [][]Op
}

// Add adds finished operations. The caller must not modify them afterwards.
func (r *Recorder) Add(ops ...Op) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.batches = append(r.batches, ops)
}

// Ops returns a copy of all operations so far, in the order in which the
// acquisitions returned.
func (r *Recorder) Ops() []Op {
	r.mu.Lock()
	all := slices.Concat(r.batches...)
	r.mu.Unlock()
	return sortedByReturn(all)
}
