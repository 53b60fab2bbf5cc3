package usage

import "time"

// Machine is a reading of the counters that show what else happens on this machine. It divides the processes into
// ours and all others. Ours are this process, the servers that were passed to ReadMachine, and every descendant of
// these, such as the child that Redis forks for a snapshot.
//
// Kernel threads are in neither group, because much of their work is done on behalf of the servers.
type Machine struct {
	// Complete reports whether all processes were visible. They are not inside a container, for example.
	Complete bool

	steal  time.Duration
	others map[processID]processTime
	// written is how many bytes the whole machine has written to its disks, and ownWritten how many our processes
	// have. ownWritten is negative if it is unknown.
	written, ownWritten int64
	servers             map[int]children // by PID
	demands             map[int]demand   // of the servers, by PID
}

// processID identifies a process even if its PID is used again.
type processID struct {
	pid     int
	started uint64
}

// processTime is the CPU time of a process.
type processTime struct {
	own    time.Duration
	reaped time.Duration // that of its children that have exited
	share  float64       // the share of the CPUs on which it may run that are ours, 0 to 1
}

// children describes the child processes of a server.
type children struct {
	running bool
	// faults counts the page faults of those that have exited. Unlike their CPU time, which is rounded to clock
	// ticks, it grows with even the shortest one.
	faults uint
}

// demand counts what a server has asked of the hardware besides CPU time.
type demand struct {
	pageFaults uint
	written    uint64 // bytes, to disk
}

// StealResolution is the step in which the kernel reports the steal of each CPU.
const StealResolution = 10 * time.Millisecond

// Steal returns the time that a hypervisor has taken from our CPUs since an earlier reading, summed over the CPUs.
func (m Machine) Steal(before Machine) time.Duration { return max(0, m.steal-before.steal) }

// OtherCPUTime estimates how long other processes have run on our CPUs since an earlier reading. It includes those
// that have started and exited in between. It does not include processes that are invisible to this one, such as
// those outside its container.
//
// The idle time in /proc/stat would reveal even those, but some kernels only sample it at each clock tick. With a
// periodic load it is then wrong by up to half of a CPU.
func (m Machine) OtherCPUTime(before Machine) time.Duration {
	var running, exited float64
	for id, now := range m.others {
		then := before.others[id]
		running += now.share * float64(now.own-then.own)
		exited += now.share * float64(now.reaped-then.reaped)
	}
	// A process that exits passes its whole time to its parent, including what it had used before the first reading.
	for id, then := range before.others {
		if _, alive := m.others[id]; !alive {
			exited -= then.share * float64(then.own+then.reaped)
		}
	}
	return time.Duration(max(0, running) + max(0, exited))
}

// writeAmplification is how many bytes the disks may receive for each byte that a process writes. The file
// system's journal accounts for the difference.
const writeAmplification = 3

// OtherWrites estimates how many bytes were written to disk for other processes since an earlier reading. The
// kernel may write them half a minute after those processes have exited. OtherWrites returns 0 if this user may not
// read how much our own processes write, as is the case with containers.
func (m Machine) OtherWrites(before Machine) int64 {
	if m.ownWritten < 0 || before.ownWritten < 0 {
		return 0
	}
	return max(0, m.written-before.written-writeAmplification*max(0, m.ownWritten-before.ownWritten))
}

// Forked reports whether the server with the given PID has had a child process at any time since an earlier reading.
func (m Machine) Forked(pid int, before Machine) bool {
	return m.servers[pid].running || m.servers[pid] != before.servers[pid]
}

// Strained reports whether the server with the given PID has forked, written to disk, or touched several megabytes of
// new memory since an earlier reading. A hypervisor may pause the machine to do its part of that work.
func (m Machine) Strained(pid int, before Machine) bool {
	const ordinaryFaults = 2048
	now, then := m.demands[pid], before.demands[pid]
	return m.Forked(pid, before) || now.written > then.written || now.pageFaults > then.pageFaults+ordinaryFaults
}
