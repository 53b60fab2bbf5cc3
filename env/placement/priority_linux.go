//go:build !portable

package placement

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

// loweredNice is the nice value of the servers that Prioritize does not put first.
const loweredNice = 10

// lowestNice needs no privileges, whatever the nice value of a thread is.
const lowestNice = 19

// shortSlice is the shortest time slice that a thread may ask for. It needs no privileges,
// and lets a thread that wakes up preempt one that would keep the CPU for another 3 ms.
// Linux before 6.12 ignores it.
const shortSlice = 100 * time.Microsecond

// ShortenSlice lets the calling thread and its children preempt others sooner, where the kernel supports that.
func ShortenSlice() { _ = unix.SchedSetAttr(0, &unix.SchedAttr{Runtime: uint64(shortSlice)}, 0) }

// Prioritize schedules the processes in first ahead of those in others, by lowering the others, and reports whether it
// has. Put only servers that run for microseconds at a time in first.
func Prioritize(first, others []int) bool {
	eachThread(first, schedule(unix.SchedAttr{Runtime: uint64(shortSlice), Flags: notForks}))
	// With SCHED_BATCH, a ledger thread that wakes up does not preempt Redis. SCHED_IDLE would let any other program
	// starve it.
	return len(first) > 0 && len(others) > 0 &&
		eachThread(others, schedule(unix.SchedAttr{Policy: unix.SCHED_BATCH, Nice: loweredNice}))
}

// FillIdleTime gives this process the lowest priority, and starts a goroutine that uses all the CPU time that it can
// get with that, until the process exits.
func FillIdleTime() error {
	// The runtime's own threads would otherwise preempt a server each time that they check on the goroutine.
	self, idle := []int{os.Getpid()}, schedule(unix.SchedAttr{Policy: unix.SCHED_IDLE, Nice: lowestNice})
	eachThread(self, idle)
	if !eachThread(self, idle) { // again, for a thread that one of the others has started meanwhile
		return errors.New("this system does not allow SCHED_IDLE")
	}
	go func() {
		for { // a loop that did not yield would now and then be given a whole time slice
			_, _, _ = unix.RawSyscall(unix.SYS_SCHED_YIELD, 0, 0, 0)
		}
	}()
	return nil
}

// notForks keeps a child that Redis forks for a snapshot from inheriting the short slice.
const notForks = unix.SCHED_FLAG_RESET_ON_FORK

func schedule(attr unix.SchedAttr) func(thread int) error {
	return func(thread int) error { return unix.SchedSetAttr(thread, &attr, 0) }
}

// eachThread calls set for each thread of the processes, and reports whether all calls
// succeeded. It ignores threads that end meanwhile.
func eachThread(pids []int, set func(thread int) error) bool {
	for _, pid := range pids {
		threads, err := os.ReadDir(filepath.Join("/proc", strconv.Itoa(pid), "task"))
		if err != nil {
			return false
		}
		for _, t := range threads {
			id, _ := strconv.Atoi(t.Name())
			if err := set(id); err != nil && !errors.Is(err, unix.ESRCH) {
				return false
			}
		}
	}
	return true
}
