package envtest

import (
	"testing"
	"time"

	"github.com/prometheus/procfs"
)

// maxSteal is the share of the CPU time that a hypervisor may take before it can explain a failed test.
const maxSteal = 0.10

// reportSteal logs the CPU steal if the test fails and the steal was above maxSteal. .ci/test repeats only the tests
// that have logged this line.
func reportSteal(t testing.TB) {
	start, before := time.Now(), stealPerCPU()
	t.Cleanup(func() {
		if share := (stealPerCPU() - before) / time.Since(start).Seconds(); t.Failed() && share > maxSteal {
			t.Logf("CPU steal was %.0f %% during this test", 100*share)
		}
	})
}

// stealPerCPU returns the mean steal time of the CPUs since the boot, in seconds. It returns 0 without /proc.
func stealPerCPU() float64 {
	fs, err := procfs.NewDefaultFS()
	if err != nil {
		return 0
	}
	stat, _ := fs.Stat()
	return stat.CPUTotal.Steal / float64(max(1, len(stat.CPU)))
}
