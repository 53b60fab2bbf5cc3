package usage

import "time"

// Machine is a reading of the counters that show what else happens on this machine. Our processes are this one, the
// servers that were passed to ReadMachine, and every descendant of these, such as the child that Redis forks for a
// snapshot.
type Machine struct {
	// Complete reports whether all processes were visible. They are not inside a container, for example.
	Complete bool

	steal time.Duration
	// written is how many bytes the whole machine has written to its disks, and ownWritten how many our processes
	// have. ownWritten is negative if it is unknown.
	written, ownWritten int64
}

// StealResolution is the step in which the kernel reports the steal of each CPU.
const StealResolution = 10 * time.Millisecond

// Steal returns the time that a hypervisor has taken from our CPUs since an earlier reading, summed over the CPUs.
func (m Machine) Steal(before Machine) time.Duration { return max(0, m.steal-before.steal) }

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
