//go:build !portable

package usage

import (
	"os"
	"slices"
	"time"

	"github.com/prometheus/procfs"
)

// kernelThread is the flag PF_KTHREAD in /proc/PID/stat.
const kernelThread = 0x00200000

// ReadMachine reads the counters of this machine from /proc. cpus are the CPUs that we use, and servers are the
// PIDs of our servers. It needs no privileges and takes a few milliseconds. A counter that cannot be read stays
// at zero, and so shows no activity.
func ReadMachine(cpus, servers []int) (m Machine) {
	fs, err := procfs.NewDefaultFS()
	if err != nil {
		return m
	}
	system, _ := fs.Stat()
	for _, cpu := range cpus {
		m.steal += time.Duration(system.CPU[int64(cpu)].Steal * float64(time.Second)).Round(clockTick)
	}
	m.written = writtenToDisk()

	stats, roots := allProcesses(fs), append([]int{os.Getpid()}, servers...)
	for pid, stat := range stats {
		if stat.Flags&kernelThread != 0 {
			m.Complete = true // whatever hides other processes hides the kernel's threads too
		} else if descendsFrom(roots, pid, stats) && m.ownWritten >= 0 {
			written, err := writtenBy(fs, pid)
			if m.ownWritten += written; err != nil {
				m.ownWritten = -1
			}
		}
	}
	return m
}

// allProcesses returns the status of each visible process, by its PID.
func allProcesses(fs procfs.FS) map[int]procfs.ProcStat {
	processes, _ := fs.AllProcs()
	stats := map[int]procfs.ProcStat{}
	for _, p := range processes {
		if stat, err := p.Stat(); err == nil {
			stats[p.PID] = stat
		}
	}
	return stats
}

func statOf(fs procfs.FS, pid int) (procfs.ProcStat, error) {
	p, err := fs.Proc(pid)
	if err != nil {
		return procfs.ProcStat{}, err
	}
	return p.Stat()
}

// descendsFrom reports whether a process is one of the roots or a descendant of one.
func descendsFrom(roots []int, pid int, stats map[int]procfs.ProcStat) bool {
	for range stats { // a PID that was reused while stats was read could form a cycle
		if pid == 0 || slices.Contains(roots, pid) {
			break
		}
		pid = stats[pid].PPID
	}
	return slices.Contains(roots, pid)
}

// writtenBy returns how many bytes a process and its exited children have written to disk.
func writtenBy(fs procfs.FS, pid int) (int64, error) {
	p, err := fs.Proc(pid)
	if err != nil {
		return 0, err
	}
	io, err := p.IO()
	return int64(io.WriteBytes), err
}

// writtenToDisk returns how many bytes the kernel has written to all disks.
func writtenToDisk() int64 {
	text, _ := os.ReadFile("/proc/vmstat")
	return counter(text, "pgpgout") << 10
}
