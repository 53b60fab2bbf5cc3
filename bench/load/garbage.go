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

// gcInterval is how long a run may go on without a garbage collection.
// Without this limit, memory would grow up to gcHeadroomBytes, for half an hour.
const gcInterval = time.Minute

// DeferGC keeps the garbage collector from running until the process has
// grown by 512 MiB. This holds for the rest of the process. Run collects
// garbage before it begins. On one CPU a collection delayed operations by 3 to
// 6 ms, and with the usual settings there is one each second.
//
// Call it once, at the start of a program. If each run restored the settings,
// the runtime would return memory between runs and ask for it again. On a
// virtual machine each of those pages may have to wait for the host. That
// caused pauses of 3 to 12 ms in every third run.
func DeferGC() {
	memory := []metrics.Sample{{Name: "/memory/classes/total:bytes"}}
	metrics.Read(memory)
	debug.SetGCPercent(-1)
	debug.SetMemoryLimit(int64(min(memory[0].Value.Uint64(), math.MaxInt64/2)) + gcHeadroomBytes)
}
