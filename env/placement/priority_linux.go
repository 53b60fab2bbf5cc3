package placement

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

// Real-time priorities. The proxy preempts the servers, because server load does not slow
// down a real network.
const (
	serverPriority = 1
	proxyPriority  = 2
)

// The nice values for the servers that Prioritize does not put first. raisedNice ranks them above unrelated
// programs, and loweredNice ranks them below the prioritized servers.
const (
	raisedNice  = -10
	loweredNice = 10
)

// shortSlice is the shortest time slice that a thread may ask for. It needs no privileges,
// and lets a thread that wakes up preempt one that would keep the CPU for another 3 ms.
// Linux before 6.12 ignores it.
const shortSlice = 100 * time.Microsecond

// Prioritize schedules the processes in first ahead of those in others, so that they behave almost as on a
// dedicated machine. It uses the strongest mode that is permitted, and returns it. Put only servers that run for
// microseconds at a time in first, because nothing else gets the CPU while they run. Their children do not inherit
// the priority.
func Prioritize(first, others []int) PriorityMode {
	switch {
	case len(first) == 0:
		return ""
	case eachThread(first, schedule(unix.SchedAttr{Policy: unix.SCHED_FIFO, Priority: serverPriority, Flags: notForks})):
		// Unrelated programs may run on these CPUs too, so rank the other servers above them. The
		// threads that a ledger starts later, one for each connection, inherit the nice value.
		eachThread(others, func(thread int) error { return unix.Setpriority(unix.PRIO_PROCESS, thread, raisedNice) })
		return PriorityRealtime
	case eachThread(first, schedule(unix.SchedAttr{Nice: minNice, Flags: notForks})):
		return PriorityNice
	}
	// The rest needs no privileges. With SCHED_BATCH, a ledger thread that wakes up does not
	// preempt Redis. SCHED_IDLE would let any other program starve it.
	eachThread(first, schedule(unix.SchedAttr{Runtime: uint64(shortSlice), Flags: notForks}))
	if len(others) > 0 && eachThread(others, schedule(unix.SchedAttr{Policy: unix.SCHED_BATCH, Nice: loweredNice})) {
		return PriorityOthersLowered
	}
	return ""
}

// notForks keeps a child that Redis forks for a snapshot from inheriting the priority.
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
