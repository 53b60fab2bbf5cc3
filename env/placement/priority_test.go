//go:build linux

package placement

import (
	"os"
	"os/exec"
	"testing"

	"golang.org/x/sys/unix"
)

func TestPrioritize(t *testing.T) {
	var pids []int
	for range 2 {
		c := exec.Command("sleep", "60")
		if err := c.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _, _ = c.Process.Kill(), c.Wait() })
		pids = append(pids, c.Process.Pid)
	}
	mode := Prioritize(pids[:1], pids[1:])
	first, err := unix.SchedGetAttr(pids[0], 0)
	if err != nil {
		t.Fatal(err)
	}
	other, err := unix.SchedGetAttr(pids[1], 0)
	if err != nil {
		t.Fatal(err)
	}
	if mode == PriorityOthersLowered && first.Nice > 0 && first.Nice == other.Nice {
		if own, err := unix.SchedGetAttr(0, 0); err == nil && own.Nice == first.Nice {
			t.Skip("this test runs under nice, and so has the lowered priority already")
		}
	}
	realtime := first.Policy == unix.SCHED_FIFO && other.Policy == unix.SCHED_NORMAL
	if realtime != (mode == PriorityRealtime) || !realtime && first.Nice >= other.Nice {
		t.Errorf("mode %q: got %+v, want a higher priority than %+v", mode, first, other)
	}
	if mode == PriorityOthersLowered && os.Geteuid() != 0 { // CI runs it again as root
		t.Skip("raising a priority needs privileges")
	}
	if mode != PriorityOthersLowered && first.Flags&unix.SCHED_FLAG_RESET_ON_FORK == 0 {
		t.Error("SCHED_FLAG_RESET_ON_FORK is not set")
	}
}
