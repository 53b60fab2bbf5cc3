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

// Nice values that rank a server above unrelated programs or below the prioritized
// servers.
const (
	raisedNice  = -10
	loweredNice = 10
)

// shortSlice is the shortest time slice that a thread may ask for. It needs no privileges,
// and lets a thread that wakes up preempt one that would keep the CPU for another 3 ms.
// Linux before 6.12 ignores it.
const shortSlice = 100 * time.Microsecond

// Prioritize schedules the processes in first ahead of those in others, using the
// strongest permitted mode, to approximate a dedicated machine. Use it only for servers
// that run for microseconds at a time, because they starve everything else meanwhile.
// Their children do not inherit the priority.
func Prioritize(first, others []int) PriorityMode {
	switch {
	case len(first) == 0:
		return ""
	case setAll(first, serverRealtime):
		// Unrelated programs may run on these CPUs too, so put the other
		// servers before those.
		_ = setAll(others, serverRaised)
		return PriorityRealtime
	case setAll(first, serverNice):
		return PriorityNice
	}
	_ = setAll(first, serverShortSlice)
	if len(others) > 0 && setAll(others, serverLowered) {
		return PriorityOthersLowered
	}
	return ""
}

func setAll(pids []int, set func(thread int) error) bool {
	for _, pid := range pids {
		if eachThread(pid, set) != nil {
			return false
		}
	}
	return true
}

func serverRealtime(thread int) error {
	return setServer(thread, unix.SchedAttr{Policy: unix.SCHED_FIFO, Priority: serverPriority})
}

func serverNice(thread int) error {
	return setServer(thread, unix.SchedAttr{Policy: unix.SCHED_NORMAL, Nice: minNice})
}

func serverShortSlice(thread int) error {
	return setServer(thread, unix.SchedAttr{Policy: unix.SCHED_NORMAL, Runtime: uint64(shortSlice)})
}

// serverRaised also applies to threads that a ledger starts later, one for each
// connection, because they inherit the nice value.
func serverRaised(thread int) error { return unix.Setpriority(unix.PRIO_PROCESS, thread, raisedNice) }

// serverLowered needs no privileges. With SCHED_BATCH, a ledger thread that wakes up does not
// preempt Redis. SCHED_IDLE would let any other program starve it.
func serverLowered(thread int) error {
	attr := unix.SchedAttr{Size: unix.SizeofSchedAttr, Policy: unix.SCHED_BATCH, Nice: loweredNice}
	return unix.SchedSetAttr(thread, &attr, 0)
}

// setServer sets a thread's scheduling. A child that Redis forks for a snapshot
// does not inherit the priority.
func setServer(thread int, attr unix.SchedAttr) error {
	attr.Size, attr.Flags = unix.SizeofSchedAttr, unix.SCHED_FLAG_RESET_ON_FORK
	return unix.SchedSetAttr(thread, &attr, 0)
}

// eachThread calls set with the id of each thread of a process. It ignores
// threads that end meanwhile.
func eachThread(pid int, set func(thread int) error) error {
	threads, err := os.ReadDir(filepath.Join("/proc", strconv.Itoa(pid), "task"))
	if err != nil {
		return err
	}
	for _, t := range threads {
		id, err := strconv.Atoi(t.Name())
		if err != nil {
			return err
		}
		if err := set(id); err != nil && !errors.Is(err, unix.ESRCH) {
			return err
		}
	}
	return nil
}
