package rounds

import (
	"errors"
	"io"
	"runtime"
	"runtime/debug"
	"slices"
	"testing"

	"lockcost/bench/load"
)

func TestCollecting_KeepsGarbageFromPilingUp(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(-1))
	load.DeferGC()
	deferred := debug.SetMemoryLimit(-1)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	err := collecting(func() error {
		for range 400 {
			runtime.KeepAlive(slices.Repeat([]byte{1}, 1<<20))
		}
		return io.EOF
	})
	if runtime.ReadMemStats(&after); after.Sys-before.Sys > 2*spareBytes {
		t.Errorf("400 MiB of garbage made the process grow by %d MiB", (after.Sys-before.Sys)>>20)
	}
	if limit := debug.SetMemoryLimit(-1); !errors.Is(err, io.EOF) || limit != deferred {
		t.Errorf("got %v and then the limit %d, want the function's error and %d", err, limit, deferred)
	}
}
