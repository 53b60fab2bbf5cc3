package usage

import (
	"time"

	"github.com/prometheus/procfs"
	"github.com/shirou/gopsutil/v4/process"

	"lockcost/env"
)

// cpuTime returns the CPU time of a local node. The server is the first process of its
// container, so containers and processes are measured alike.
func cpuTime(n env.Node) (time.Duration, bool) {
	if n.PID == 0 {
		return 0, false
	}
	used, err := env.CPUTime(n.PID)
	if n.Service != nil {
		used += childrenTime(n.PID)
	}
	return used, err == nil
}

// clockTick is the unit of the times in /proc.
const clockTick = 10 * time.Millisecond

// childrenTime returns the CPU time of a process's children: PostgreSQL forks one per
// connection. See cutime and cstime in proc_pid_stat(5).
func childrenTime(pid int) (used time.Duration) {
	if p, err := procfs.NewProc(pid); err == nil {
		stat, _ := p.Stat()
		used = time.Duration(stat.CUTime+stat.CSTime) * clockTick // children that have exited
	}
	parent, err := process.NewProcess(int32(pid))
	if err != nil {
		return used
	}
	children, _ := parent.Children()
	for _, child := range children {
		childTime, _ := env.CPUTime(int(child.Pid))
		used += childTime
	}
	return used
}
