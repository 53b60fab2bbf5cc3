package rounds

import (
	"math"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

// spareBytes is how much garbage collecting allows in any case. A run with the default rounds needs less.
const spareBytes = 128 << 20

// collecting calls f, and has its garbage collected before that makes the process grow. No load may be running.
//
// Summarizing and saving leave garbage for every round so far, and load.DeferGC would let all of it pile up. The limit
// is never below what the process has, because the next load would stall on memory that was returned to the OS.
func collecting(f func() error) error {
	if deferred := debug.SetMemoryLimit(-1); deferred != math.MaxInt64 {
		memory := []metrics.Sample{
			{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"},
			{Name: "/gc/heap/live:bytes"},
		}
		metrics.Read(memory)
		resident, live := memory[0].Value.Uint64()-memory[1].Value.Uint64(), memory[2].Value.Uint64()
		debug.SetMemoryLimit(min(deferred, int64(max(resident, 2*live+spareBytes))))
		defer debug.SetMemoryLimit(deferred)
		defer runtime.GC() // or the caller's garbage would come on top, and raise the next limit
	}
	return f()
}
