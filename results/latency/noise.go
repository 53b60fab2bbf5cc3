package latency

import (
	"slices"
)

// Noise is what else the driver's machine did during a run. None of it is derived from a latency or from the
// servers' own work, so a stall of a server is not noise. A field is 0 if it is unknown. With the user's own servers,
// only the pauses of the driver are known.
type Noise struct {
	WindowNS int64 `json:"noise_window_ns,omitempty"` // how long the machine was watched, including the warm-up
	CPUs     int   `json:"noise_cpus,omitempty"`      // number of CPUs that the driver and the servers used
	// StealRatio is the share of the time of those CPUs, 0 to 1, that a hypervisor gave to other guests, and
	// OtherProcessesRatio the share that unrelated processes used.
	StealRatio          float64 `json:"steal_ratio,omitempty"`
	OtherProcessesRatio float64 `json:"other_processes_ratio,omitempty"`
	// DriverPauseRatio is the share of the window, 0 to 1, in which the driver was stalled by something other than its
	// own work.
	DriverPauseRatio float64 `json:"driver_pause_ratio,omitempty"`
	OtherWritesBytes int64   `json:"other_writes_bytes,omitempty"` // written to disk for unrelated processes
	// OthersHidden is set if the servers shared this machine with processes that could not be seen, such as those
	// outside a container.
	OthersHidden bool `json:"others_hidden,omitempty"`
	// Strained is set if Redis forked, wrote to disk or grew by megabytes, or if a server synced to disk in every job.
	// A hypervisor may pause the machine for its part of that work, so only OtherProcessesRatio is then known to be
	// unrelated to the servers.
	Strained bool `json:"strained,omitempty"`
}

// Disturbance names the kind of noise that disturbed a round most.
type Disturbance string

// The disturbances, one for each kind of Noise.
const (
	OtherProcesses Disturbance = "other-processes"
	OtherWrites    Disturbance = "other-writes"
	Steal          Disturbance = "steal"
	DriverPause    Disturbance = "driver-pause"
)

// Disturbances lists the disturbances in the order in which reports name them.
var Disturbances = []Disturbance{OtherProcesses, OtherWrites, Steal, DriverPause}

// Title returns the words for the disturbance, as they can follow "because of".
func (d Disturbance) Title() string {
	switch d {
	case OtherProcesses:
		return "other processes"
	case OtherWrites:
		return "unrelated disk writes"
	case Steal:
		return "CPU steal"
	}
	return "pauses of the load generator"
}

// Disturbed reports whether the path's results include a round in which the machine was disturbed, because there
// were too few others. Its percentiles above the median then describe the machine, and not the path.
func (p Path) Disturbed() bool {
	return slices.ContainsFunc(p.Runs, func(r Run) bool { return r.Disturbance != "" })
}

// AllRuns returns the runs of every round that was measured, including the discarded ones, ordered by round.
func (p Path) AllRuns() []Run {
	runs := slices.Concat(p.Runs, p.Discarded)
	slices.SortStableFunc(runs, func(a, b Run) int { return a.Round - b.Round })
	return runs
}
