//go:build !portable

package usage

import (
	"fmt"
	"os"

	"github.com/prometheus/procfs"
)

// Demand is a reading of what a server has asked of the hardware besides CPU time.
type Demand struct {
	pageFaults uint
	written    int64 // bytes, to disk
	hasChild   bool
	// childFaults counts the page faults of the children that have exited. Unlike their CPU time, which is rounded to
	// clock ticks, it grows with even the shortest one.
	childFaults uint
}

// ReadDemand reads the counters of the server with the given PID. One that cannot be read stays at zero.
func ReadDemand(pid int) Demand {
	fs, err := procfs.NewDefaultFS()
	if err != nil {
		return Demand{}
	}
	children, _ := os.ReadFile(fmt.Sprintf("/proc/%d/task/%[1]d/children", pid))
	stat, _ := statOf(fs, pid)
	written, _ := writtenBy(fs, pid)
	return Demand{pageFaults: stat.MinFlt, written: written, hasChild: len(children) > 0, childFaults: stat.CMinFlt}
}

// Strained reports whether the server has had a child process, written to disk, or touched several megabytes of new
// memory since an earlier reading. A hypervisor may pause the machine to do its part of that work.
func (d Demand) Strained(before Demand) bool {
	const ordinaryFaults = 2048
	return d.hasChild || d.childFaults != before.childFaults || d.written > before.written ||
		d.pageFaults > before.pageFaults+ordinaryFaults
}
