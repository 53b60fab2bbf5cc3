//go:build !portable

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

// PinThread sets the affinity of the calling thread, which must be locked. Its children inherit it. Empty cpus means
// the process's original affinity.
func PinThread(cpus []int) error {
	if p := Current(); len(cpus) == 0 && p.Pinned {
		cpus = append(slices.Clone(p.Driver), p.Servers...)
	}
	if len(cpus) == 0 {
		return nil
	}
	if err := unix.SchedSetaffinity(0, cpuSet(cpus)); err != nil {
		return fmt.Errorf("sched_setaffinity to CPU %s: %w", Format(cpus), err)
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

// execPinned re-executes this program on cpus, with envVar added to its environment. It
// returns only on failure.
func execPinned(cpus []int, envVar string) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	before, err := Allowed()
	if err != nil {
		return err
	}
	if err := PinThread(cpus); err != nil {
		return err
	}
	// os.Args[0] may be relative to another directory, and os.Executable may have been deleted
	// by go run or a rebuild.
	err = syscall.Exec("/proc/self/exe", os.Args, append(os.Environ(), envVar))
	if restoreErr := PinThread(before); restoreErr != nil {
		return fmt.Errorf("re-executing: %w; restoring the affinity: %w", err, restoreErr)
	}
	return fmt.Errorf("re-executing: %w", err)
}
