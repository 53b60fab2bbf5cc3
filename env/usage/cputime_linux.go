//go:build !portable

package usage

import (
	"time"

	"github.com/prometheus/procfs"
	"github.com/shirou/gopsutil/v4/process"
	"golang.org/x/sys/unix"
)

// clockTick is the unit of the times in /proc.
const clockTick = 10 * time.Millisecond

// cpuTime returns the user and system time of a process, and optionally of its children.
// It reads the process's CPU clock, which counts nanoseconds: see clock_getcpuclockid(3).
func cpuTime(pid int, withChildren bool) (used time.Duration, ok bool) {
	const sched = 2 // CPUCLOCK_SCHED: the time charged by the scheduler
	var t unix.Timespec
	if pid <= 0 || unix.ClockGettime(int32(^pid<<3|sched), &t) != nil {
		return 0, false
	}
	used = time.Duration(t.Nano())
	if !withChildren {
		return used, true
	}
	if p, err := procfs.NewProc(pid); err == nil {
		stat, _ := p.Stat()
		used += time.Duration(stat.CUTime+stat.CSTime) * clockTick // children that have exited
	}
	children, _ := (&process.Process{Pid: int32(pid)}).Children()
	for _, child := range children {
		childTime, _ := cpuTime(int(child.Pid), false)
		used += childTime
	}
	return used, true
}
