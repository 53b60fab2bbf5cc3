//go:build !portable

package noise

import (
	"bytes"
	"errors"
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
	// minPauseAwake replaces minPause between two sleeps, where the thread can also wait for the Go runtime.
	minPauseAwake = 20 * time.Millisecond
)

// tick calls f once in each period from a thread on the given CPUs, until the process exits. paused is for how long the
// CPU has just not run at all, as happens when a hypervisor serves another guest or a page fault of this one. Up to one
// period of each pause is not seen, and nothing on a kernel without schedstat in /proc.
//
// The steal time in /proc/stat has steps of 10 ms, and leaves out many such pauses. So the thread notes how late it
// wakes up. It subtracts the time that it has waited in the kernel's run queue, so that no process of this machine can
// cause a pause, however busy it keeps the CPU.
func tick(cpus []int, f func(now time.Time, paused time.Duration)) {
	runtime.LockOSThread()
	stats, unprepared := prepareThread(cpus)
	var usual lateness
	last := time.Now()
	for before, _ := runQueueDelay(stats); ; {
		slept := sleep()
		after, err := runQueueDelay(stats)
		now, expected := time.Now(), period+after-before
		var paused time.Duration
		switch {
		case err != nil || unprepared != nil:
		case now.Sub(last)-expected >= minPauseAwake:
			paused = now.Sub(last) - expected
		case usual.isPause(slept - expected):
			paused = slept - expected
		}
		f(now, paused)
		before, last = after, now
	}
}

// lateness follows the upper quartile of how late a timer wakes. On some hardware, leaving an idle state takes as long
// as minPause.
type lateness time.Duration

// isPause notes how late the timer was, and reports whether that is more than ordinary lateness.
func (l *lateness) isPause(late time.Duration) bool {
	const step = lateness(2 * time.Microsecond)
	if late > time.Duration(*l) {
		*l += 3 * step
	} else {
		*l -= step
	}
	return late >= max(minPause, 2*time.Duration(*l))
}

// prepareThread pins the calling thread to some CPUs, and returns its schedstat file.
func prepareThread(cpus []int) (*os.File, error) {
	var preemption unix.Sigset_t
	preemption.Val[0] = 1 << (unix.SIGURG - 1) // see sleep
	stats, err := os.Open("/proc/thread-self/schedstat")
	return stats, errors.Join(err,
		placement.PinThread(cpus),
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
		return 0, errors.ErrUnsupported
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
