package envtest

import (
	"testing"
	"time"

	"github.com/prometheus/procfs"
)

// maxSteal is the share of the CPU time that a hypervisor may take before it can explain a failed test.
const maxSteal = 0.10

// reportSteal says so if the test fails while the hypervisor takes much of the CPU time. .ci/test looks for this line,
// and repeats no other test.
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
