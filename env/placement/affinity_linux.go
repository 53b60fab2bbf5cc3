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

// Affinity returns the CPUs that a thread may run on, ascending. A process's id means
// its first thread; 0 means the calling thread.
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

// ConfigureThread pins the calling thread to cpus and sets its priority. Without cpus
// the thread gets all CPUs that this process had at first. Threads and
// processes that it starts inherit both. The goroutine must have locked its
// thread. If we may not set the priority, it stays ordinary.
func ConfigureThread(cpus []int, policy Policy) error {
	if p := Current(); len(cpus) == 0 && p.Pinned {
		cpus = append(slices.Clone(p.Driver), p.Servers...)
	}
	if len(cpus) > 0 {
		var set unix.CPUSet
		for _, c := range cpus {
			set.Set(c)
		}
		if err := unix.SchedSetaffinity(0, &set); err != nil {
			return fmt.Errorf("sched_setaffinity to CPU %s: %w", Format(cpus), err)
		}
	}
	switch {
	case policy == Realtime && setScheduler(unix.SCHED_RR, proxyPriority) == nil:
		return nil
	case policy == HighPriority && raisePriority() == nil:
		return nil
	case policy == Idle:
		if err := setScheduler(unix.SCHED_IDLE, 0); err != nil {
			return fmt.Errorf("sched_setattr to the lowest priority: %w", err)
		}
		return nil
	case !hasHighPriority() && !hasPolicy(unix.SCHED_RR) && !hasPolicy(unix.SCHED_IDLE):
		return nil
	}
	if err := setScheduler(unix.SCHED_NORMAL, 0); err != nil {
		return fmt.Errorf("sched_setattr to ordinary priority: %w", err)
	}
	return nil
}

// setScheduler sets the calling thread's scheduling policy (sched(7)).
func setScheduler(policy, priority uint32) error {
	return unix.SchedSetAttr(0, &unix.SchedAttr{Size: unix.SizeofSchedAttr, Policy: policy, Priority: priority}, 0)
}

// raisePriority gives the calling thread the highest ordinary priority.
func raisePriority() error { return unix.Setpriority(unix.PRIO_PROCESS, 0, minNice) }

const minNice = -20

// hasHighPriority tells whether the calling thread has that priority.
func hasHighPriority() bool {
	attr, err := unix.SchedGetAttr(0, 0)
	return err == nil && attr.Policy == unix.SCHED_NORMAL && attr.Nice == minNice
}

// hasPolicy tells whether the calling thread has a scheduling policy.
func hasPolicy(policy uint32) bool {
	attr, err := unix.SchedGetAttr(0, 0)
	return err == nil && attr.Policy == policy
}

// execPinned executes this program again on cpus, with mark added to its
// environment. It returns only if that fails.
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
	// The kernel's own threads, above all the file system's, run on every CPU.
	// We have seen them delay the driver's operations by 3 to 7 ms. If we may
	// not have priority over them, Current says so. We do not use real-time
	// priority, because a driver that polls would use up its share: the kernel
	// then takes the CPU away for 50 ms of each second (sched_rt_runtime_us).
	_ = raisePriority()
	// Do not use os.Args[0], which may be relative to another folder, or
	// os.Executable, whose file may be gone after go run or a rebuild.
	err = syscall.Exec("/proc/self/exe", os.Args, append(os.Environ(), envVar))
	if restoreErr := ConfigureThread(before, Normal); restoreErr != nil {
		return fmt.Errorf("executing again: %w; and then %w", err, restoreErr)
	}
	return fmt.Errorf("executing again: %w", err)
}
