package usage

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/shirou/gopsutil/v4/process"

	"lockcost/env"
)

// cpuTime returns the CPU time of a local node. For a container it is that of the whole
// cgroup, if available.
func cpuTime(n env.Node) (time.Duration, bool) {
	if n.PID == 0 {
		return 0, false
	}
	if n.Container != "" {
		if used, ok := cgroupTime(n.PID); ok {
			return used, true
		}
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
	text, err := os.ReadFile(filepath.Join("/proc", strconv.Itoa(pid), "stat"))
	if err != nil {
		return 0
	}
	_, rest, _ := strings.Cut(string(text), ") ")
	if fields := strings.Fields(rest); len(fields) > 14 {
		for _, field := range fields[13:15] { // children that have exited
			n, _ := strconv.Atoi(field)
			used += time.Duration(n) * clockTick
		}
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

// cgroupTime returns the CPU time of a process's cgroup, from cpu.stat (v2) or
// cpuacct.usage (v1).
func cgroupTime(pid int) (time.Duration, bool) {
	groups, err := os.ReadFile(filepath.Join("/proc", strconv.Itoa(pid), "cgroup"))
	if err != nil {
		return 0, false
	}
	for line := range strings.Lines(string(groups)) {
		parts := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if len(parts) != 3 || parts[2] == "/" {
			continue // the root cgroup covers the whole machine
		}
		switch {
		case parts[1] == "":
			for _, root := range []string{"/sys/fs/cgroup", "/sys/fs/cgroup/unified"} {
				if us, ok := statField(filepath.Join(root, parts[2], "cpu.stat"), "usage_usec"); ok {
					return time.Duration(us) * time.Microsecond, true
				}
			}
		case strings.Contains(","+parts[1]+",", ",cpuacct,"):
			text, err := os.ReadFile(filepath.Join("/sys/fs/cgroup", parts[1], parts[2], "cpuacct.usage"))
			if ns, errN := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64); err == nil && errN == nil {
				return time.Duration(ns), true
			}
		}
	}
	return 0, false
}

// statField reads one value from a file of "name value" lines.
func statField(path, field string) (int64, bool) {
	text, err := os.ReadFile(path)
	if err != nil {
		return 0, false
	}
	for line := range strings.Lines(string(text)) {
		if name, value, _ := strings.Cut(strings.TrimSpace(line), " "); name == field {
			n, err := strconv.ParseInt(value, 10, 64)
			return n, err == nil
		}
	}
	return 0, false
}
