package history

import (
	"slices"
	"sync"
)

// chunkOps is how many operations one chunk holds. A single growing slice would
// copy everything each time it grows, and stop every worker for milliseconds.
const chunkOps = 1024

// Recorder collects the operations of a running trial. It is safe for concurrent use,
// and the zero value is ready to use.
//
// Add every operation, even one that was canceled, with the steps that it
// reached. If a grant were missing, another one could wrongly look like the
// latest.
type Recorder struct {
	mu     sync.Mutex
	chunks [][]Op // all but the last are full
}

// Add adds a finished operation. The caller must not modify its steps afterwards.
func (r *Recorder) Add(o Op) {
	r.mu.Lock()
	defer r.mu.Unlock()
	last := len(r.chunks) - 1
	if last < 0 || len(r.chunks[last]) == chunkOps {
		r.chunks = append(r.chunks, make([]Op, 0, chunkOps))
		last++
	}
	r.chunks[last] = append(r.chunks[last], o)
}

// Ops returns a copy of all operations so far, in the order in which the
// acquisitions returned.
func (r *Recorder) Ops() []Op {
	r.mu.Lock()
	all := slices.Concat(r.chunks...)
	r.mu.Unlock()
	return sortedByReturn(all)
}
