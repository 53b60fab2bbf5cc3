//go:build !portable

package placement

import (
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
	lowered := Prioritize(pids[:1], pids[1:])
	first, err := unix.SchedGetAttr(pids[0], 0)
	if err != nil {
		t.Fatal(err)
	}
	other, err := unix.SchedGetAttr(pids[1], 0)
	if err != nil {
		t.Fatal(err)
	}
	if first.Nice >= loweredNice {
		t.Skip("this test runs under nice, and so has the lowered priority already")
	}
	if !lowered || first.Nice >= other.Nice {
		t.Errorf("got %t and %+v, want a higher priority than %+v", lowered, first, other)
	}
	if first.Policy != unix.SCHED_NORMAL || first.Nice < 0 {
		t.Errorf("got %+v, want no priority that only root can have", first)
	}
}
