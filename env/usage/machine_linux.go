package usage

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"

	"lockcost/env/placement"
)

// kernelThread is the flag PF_KTHREAD in /proc/PID/stat.
const kernelThread = 0x00200000

// ReadMachine reads the counters of this machine from /proc. cpus are the CPUs that we use, and servers are the
// PIDs of our servers. It needs no privileges and takes a few milliseconds. A counter that cannot be read stays
// at zero, and so shows no activity.
func ReadMachine(cpus, servers []int) Machine {
	m := Machine{others: map[processID]processTime{}, servers: map[int]children{}, demands: map[int]demand{}}
	fs, err := procfs.NewDefaultFS()
	if err != nil {
		return m
	}
	system, _ := fs.Stat()
	for _, cpu := range cpus {
		m.steal += time.Duration(system.CPU[int64(cpu)].Steal * float64(time.Second)).Round(clockTick)
	}
	m.written = writtenToDisk()

	processes, _ := fs.AllProcs()
	stats := map[int]procfs.ProcStat{}
	for _, p := range processes {
		switch stat, err := p.Stat(); {
		case err != nil: // it has exited
		case stat.Flags&kernelThread != 0:
			m.Complete = true // whatever hides other processes hides the kernel's threads too
		default:
			stats[p.PID] = stat
		}
	}
	roots := append([]int{os.Getpid()}, servers...)
	for _, p := range processes {
		switch stat, found := stats[p.PID]; {
		case !found:
		case descendsFrom(roots, p.PID, stats):
			m.addOwn(p, stat, servers)
		default:
			m.addOther(stat, cpus)
		}
	}
	return m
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

func (m *Machine) addOwn(p procfs.Proc, stat procfs.ProcStat, servers []int) {
	io, err := p.IO()
	if slices.Contains(servers, stat.PID) {
		m.demands[stat.PID] = demand{stat.MinFlt, io.WriteBytes}
		m.servers[stat.PID] = children{running: m.servers[stat.PID].running, faults: stat.CMinFlt}
	}
	if slices.Contains(servers, stat.PPID) {
		m.servers[stat.PPID] = children{running: true, faults: m.servers[stat.PPID].faults}
	}
	// The counter includes the children that have exited.
	if err != nil {
		m.ownWritten = -1
	} else if m.ownWritten >= 0 {
		m.ownWritten += int64(io.WriteBytes)
	}
}

func (m *Machine) addOther(stat procfs.ProcStat, cpus []int) {
	own, ok := cpuTime(stat.PID, false)
	allowed, err := placement.Affinity(stat.PID)
	if !ok || err != nil || len(allowed) == 0 { // it has exited
		return
	}
	total := len(allowed)
	shared := len(slices.DeleteFunc(allowed, func(cpu int) bool { return !slices.Contains(cpus, cpu) }))
	if stat.Policy == unix.SCHED_IDLE { // it gives way at once, and may be there to keep a virtual CPU from halting
		shared = 0
	}
	m.others[processID{stat.PID, stat.Starttime}] = processTime{
		own: own, reaped: time.Duration(stat.CUTime+stat.CSTime) * clockTick, share: float64(shared) / float64(total),
	}
}

// writtenToDisk returns how many bytes the kernel has written to all disks.
func writtenToDisk() int64 {
	text, _ := os.ReadFile("/proc/vmstat")
	_, value, _ := strings.Cut(string(text), "\npgpgout ")
	var kibibytes int64
	_, _ = fmt.Sscan(value, &kibibytes)
	return kibibytes << 10
}
