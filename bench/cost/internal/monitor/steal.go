package monitor

import (
	"time"

	"github.com/prometheus/procfs"
)

// WatchSteal returns a function that returns the share of CPU time that the hypervisor has
// taken since the call: see results.Run.StealRatio.
func WatchSteal() func() float64 {
	read := func() (seconds float64) {
		fs, err := procfs.NewDefaultFS()
		if err != nil {
			return 0
		}
		stat, _ := fs.Stat() // empty on an error
		return stat.CPUTotal.Steal / float64(max(len(stat.CPU), 1))
	}
	start, before := time.Now(), read()
	return func() float64 { return max(0, read()-before) / time.Since(start).Seconds() }
}
