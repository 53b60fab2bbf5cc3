package load

import (
	"math"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

// gcHeadroomBytes is how much the process may allocate before the garbage
// collector runs. An operation allocates some 10 KB, client libraries included.
const gcHeadroomBytes = 512 << 20

// gcInterval is the maximum time between collections. Without it, the heap of a long run would always grow by
// the full gcHeadroomBytes.
const gcInterval = time.Minute

// DeferGC turns off garbage collection until the process has grown by 512 MiB. On one CPU a collection delays
// operations by 3 to 6 ms, and by default there is one every second. Instead, [Run] forces a collection before
// it starts the load.
//
// Call DeferGC once at program start. Restoring the settings between runs would return memory to the OS, and on
// a virtual machine faulting it back in caused stalls of 3 to 12 ms in every third run.
func DeferGC() {
	memory := []metrics.Sample{{Name: "/memory/classes/total:bytes"}}
	metrics.Read(memory)
	debug.SetGCPercent(-1)
	debug.SetMemoryLimit(int64(min(memory[0].Value.Uint64(), math.MaxInt64/2)) + gcHeadroomBytes)
}
