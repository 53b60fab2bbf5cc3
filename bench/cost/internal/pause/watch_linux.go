package pause

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"runtime"
	"strconv"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"lockcost/env/placement"
)

const (
	period = time.Millisecond
	// minPause is well above the ordinary lateness of a timer, which includes waking an idle CPU.
	minPause = 300 * time.Microsecond
)

// watch starts a thread on a CPU that calls report with the length of each pause, until the process exits.
func watch(cpu int, report func(time.Duration)) error {
	started := make(chan error)
	go func() {
		runtime.LockOSThread()
		stats, err := prepareThread(cpu)
		started <- err
		if err != nil {
			return
		}
		for before, _ := runQueueDelay(stats); ; {
			late := sleep() - period
			after, err := runQueueDelay(stats)
			if err != nil {
				return
			}
			if pause := late - (after - before); pause >= minPause {
				report(pause)
			}
			before = after
		}
	}()
	return <-started
}

// prepareThread pins the calling thread to a CPU, and returns its schedstat file.
func prepareThread(cpu int) (*os.File, error) {
	var preemption unix.Sigset_t
	preemption.Val[0] = 1 << (unix.SIGURG - 1) // see sleep
	stats, err := os.Open("/proc/thread-self/schedstat")
	if err == nil {
		_, err = runQueueDelay(stats)
	}
	return stats, errors.Join(err,
		placement.ConfigureThread([]int{cpu}, placement.Normal),
		unix.PthreadSigmask(unix.SIG_BLOCK, &preemption, nil))
}

// runQueueDelay returns for how long a thread has been ready to run while its CPU ran other threads.
func runQueueDelay(stats *os.File) (time.Duration, error) {
	var buffer [64]byte
	n, _ := stats.ReadAt(buffer[:], 0)
	// The fields are the time on the CPU, the time in the run queue, and the number of time slices. A kernel that
	// does not count them shows zeros.
	fields := bytes.Fields(buffer[:n])
	if len(fields) != 3 || string(fields[2]) == "0" {
		return 0, fmt.Errorf("%s has no statistics: %q", stats.Name(), buffer[:n])
	}
	delay, err := strconv.ParseInt(string(fields[1]), 10, 64)
	return time.Duration(delay), err
}

// sleep sleeps for period and returns how long that took.
//
// The Go scheduler must not interrupt it. The thread would then wait for another thread, and if a busy server held that
// one up, it would look like a pause. So the function has no point of preemption, and the thread blocks the signal
// with which the runtime preempts elsewhere.
//
//go:nosplit
func sleep() time.Duration {
	var start, end unix.Timespec
	length := unix.NsecToTimespec(int64(period))
	_, _, _ = syscall.RawSyscall(unix.SYS_CLOCK_GETTIME, unix.CLOCK_MONOTONIC, uintptr(unsafe.Pointer(&start)), 0)
	_, _, _ = syscall.RawSyscall(unix.SYS_NANOSLEEP, uintptr(unsafe.Pointer(&length)), 0, 0)
	_, _, _ = syscall.RawSyscall(unix.SYS_CLOCK_GETTIME, unix.CLOCK_MONOTONIC, uintptr(unsafe.Pointer(&end)), 0)
	return time.Duration(end.Nano() - start.Nano())
}
