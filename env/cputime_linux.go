package env

import (
	"fmt"
	"time"

	"golang.org/x/sys/unix"
)

// CPUTime returns the processor time that a process has used so far, user and
// system, including threads that have exited but not child processes. It works
// for any process. It reads the process's CPU clock, which counts nanoseconds;
// /proc/PID/stat counts 10 ms. Source: clock_getcpuclockid(3).
func CPUTime(pid int) (time.Duration, error) {
	if pid <= 0 {
		return 0, fmt.Errorf("CPU time of process %d: no such process", pid)
	}
	const sched = 2 // CPUCLOCK_SCHED: the time charged by the scheduler
	clock := int32(^pid<<3 | sched)
	var t unix.Timespec
	if err := unix.ClockGettime(clock, &t); err != nil {
		return 0, fmt.Errorf("CPU time of process %d: %w", pid, err)
	}
	return time.Duration(t.Nano()), nil
}
