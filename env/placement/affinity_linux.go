package placement

import (
	"fmt"
	"os"
	"runtime"
	"slices"
	"syscall"

	"golang.org/x/sys/unix"
)

// Allowed returns the CPUs that the calling thread may run on, ascending.
func Allowed() ([]int, error) { return Affinity(0) }

// Affinity returns the CPUs that a thread may run on, ascending. A process ID means its
// main thread; 0 means the calling thread.
func Affinity(pid int) ([]int, error) {
	var set unix.CPUSet
	if err := unix.SchedGetaffinity(pid, &set); err != nil {
		return nil, fmt.Errorf("sched_getaffinity: %w", err)
	}
	var cpus []int
	for c := range len(set) * 64 {
		if set.IsSet(c) {
			cpus = append(cpus, c)
		}
	}
	return cpus, nil
}

// ConfigureThread sets the affinity and priority of the calling thread, which must be
// locked. Its children inherit both. Empty cpus means the process's original affinity. A
// priority that is not permitted falls back to Normal.
func ConfigureThread(cpus []int, policy Policy) error {
	if p := Current(); len(cpus) == 0 && p.Pinned {
		cpus = append(slices.Clone(p.Driver), p.Servers...)
	}
	if len(cpus) > 0 {
		if err := unix.SchedSetaffinity(0, cpuSet(cpus)); err != nil {
			return fmt.Errorf("sched_setaffinity to CPU %s: %w", Format(cpus), err)
		}
	}
	switch {
	case policy == Realtime && setScheduler(unix.SCHED_RR, proxyPriority) == nil:
		return nil
	case policy == Realtime && unix.SchedSetAttr(0, &unix.SchedAttr{Runtime: uint64(shortSlice)}, 0) == nil:
		return nil
	case policy == HighPriority && raisePriority() == nil:
		return nil
	}
	attr, err := unix.SchedGetAttr(0, 0)
	if hasHighPriority() || err == nil && attr.Policy == unix.SCHED_RR {
		return setScheduler(unix.SCHED_NORMAL, 0)
	}
	return nil
}

func cpuSet(cpus []int) *unix.CPUSet {
	var set unix.CPUSet
	for _, c := range cpus {
		set.Set(c)
	}
	return &set
}

// setProcessAffinity sets the affinity of all threads of this process, and reports whether that succeeded.
func setProcessAffinity(cpus []int) bool {
	set := func(thread int) error { return unix.SchedSetaffinity(thread, cpuSet(cpus)) }
	self := []int{os.Getpid()}
	eachThread(self, set)
	return eachThread(self, set) // again, for a thread that one of the others has started meanwhile
}

// setScheduler sets the calling thread's scheduling policy (sched(7)).
func setScheduler(policy, priority uint32) error {
	attr := &unix.SchedAttr{Policy: policy, Priority: priority}
	return os.NewSyscallError("sched_setattr", unix.SchedSetAttr(0, attr, 0))
}

// raisePriority gives the calling thread the lowest nice value.
func raisePriority() error { return unix.Setpriority(unix.PRIO_PROCESS, 0, minNice) }

const minNice = -20

// hasHighPriority reports whether raisePriority is in effect.
func hasHighPriority() bool {
	attr, err := unix.SchedGetAttr(0, 0)
	return err == nil && attr.Policy == unix.SCHED_NORMAL && attr.Nice == minNice
}

// execPinned re-executes this program on cpus, with envVar added to its environment. It
// returns only on failure.
func execPinned(cpus []int, envVar string) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	before, err := Allowed()
	if err != nil {
		return err
	}
	if err := ConfigureThread(cpus, Normal); err != nil {
		return err
	}
	// Raise the priority, because kernel threads, mainly the file system's, run on every CPU and can delay the
	// driver by 3 to 7 ms. The error is ignored here, since Current reports it. Real-time priority would be worse,
	// because a polling driver would be throttled for 50 ms of every second (sched_rt_runtime_us).
	_ = raisePriority()
	// os.Args[0] may be relative to another directory, and os.Executable may have been deleted
	// by go run or a rebuild.
	err = syscall.Exec("/proc/self/exe", os.Args, append(os.Environ(), envVar))
	if restoreErr := ConfigureThread(before, Normal); restoreErr != nil {
		return fmt.Errorf("re-executing: %w; restoring the affinity: %w", err, restoreErr)
	}
	return fmt.Errorf("re-executing: %w", err)
}
