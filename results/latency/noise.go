package latency

import (
	"maps"
	"slices"
	"time"
)

// Noise is what else the driver's machine did during a round. None of it is derived from a latency or from the
// servers' own work, so a stall of a server is not noise. A field is 0 if it is unknown. With the user's own servers,
// only the pauses and the throttling of the driver are known.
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
	// QuotaCPUs is the CPU quota of lockcost's cgroup, and ThrottledRatio the share of the time of the CPUs, 0 to 1, for
	// which the kernel has enforced it.
	QuotaCPUs      float64 `json:"quota_cpus,omitempty"`
	ThrottledRatio float64 `json:"throttled_ratio,omitempty"`
	// DisturbedRatio is the share of the acquires of all interleaved paths, 0 to 1, that were due in a disturbed moment.
	DisturbedRatio float64 `json:"disturbed_ratio,omitempty"`
	// OthersHidden is set if the servers shared this machine with processes that could not be seen, such as those
	// outside a container.
	OthersHidden bool `json:"others_hidden,omitempty"`
	// Strained is set if Redis forked, wrote to disk or grew by megabytes, or if a server synced to disk in every job.
	// A hypervisor may pause the machine for its part of that work, so only OtherProcessesRatio is then known to be
	// unrelated to the servers.
	Strained bool `json:"strained,omitempty"`
}

// WriteRate returns the bytes per second that were written for other processes.
func (n Noise) WriteRate() float64 {
	return 1e9 * float64(n.OtherWritesBytes) / float64(max(n.WindowNS, 1))
}

// MinStall is the shortest stall of a server that can be told from noise that has gone unseen.
const MinStall = 4 * time.Millisecond

// Disturbance names the kind of noise that disturbed a round most.
type Disturbance string

// The disturbances, one for each kind of Noise.
const (
	OtherProcesses Disturbance = "other-processes"
	OtherWrites    Disturbance = "other-writes"
	Steal          Disturbance = "steal"
	Throttling     Disturbance = "throttling"
	DriverPause    Disturbance = "driver-pause"
)

// Disturbances lists the disturbances in the order in which reports name them.
var Disturbances = []Disturbance{Throttling, OtherProcesses, OtherWrites, Steal, DriverPause}

// Title returns the words for the disturbance, as they can follow "because of".
func (d Disturbance) Title() string {
	switch d {
	case OtherProcesses:
		return "other processes"
	case OtherWrites:
		return "unrelated disk writes"
	case Steal:
		return "CPU steal"
	case Throttling:
		return "CPU throttling"
	}
	return "pauses of the load generator"
}

// Selection says which samples of a round count. analysis.Summarize sets it.
type Selection struct {
	// QuietOnly lists the Metrics of which only the quiet moments count (see SpanName.Quiet).
	QuietOnly []SpanName `json:"quiet_only,omitempty"`
	// LeftOut is set if none of the samples count, because the round had hardly a quiet moment.
	LeftOut bool `json:"left_out,omitempty"`
	// FromIntended is set in such a round if the other Metrics count from the intended start (see SpanName.Intended).
	// The driver then stalls so often that few samples would remain without the operations that it has started late.
	FromIntended bool `json:"from_intended,omitempty"`
}

// Filtered reports whether the disturbed moments are left out of a span.
func (s Selection) Filtered(span SpanName) bool { return slices.Contains(s.QuietOnly, span) }

// Selected returns the path's rounds as their Selection describes them, with the chosen spans in the place of the
// Metrics.
func (e Entry) Selected() (rounds []Round) {
	for _, round := range e.Rounds {
		if round.LeftOut {
			continue
		}
		round.Spans = maps.Clone(round.Spans)
		for _, metric := range Metrics {
			if round.Filtered(metric) {
				round.Spans[metric] = round.Spans[metric.Quiet()]
			} else if span, ok := round.Spans[metric.Intended()]; ok && round.FromIntended {
				span.TimedOutNS = round.Spans[metric].TimedOutNS
				round.Spans[metric], round.Driver.Excluded = span, 0
			}
		}
		if round.Filtered(SpanAcquire) {
			round.Spans[SpanWrite] = round.Spans[SpanWrite.Quiet()]
		}
		rounds = append(rounds, round)
	}
	return rounds
}

// Disturbed reports whether a span of the path includes disturbances of the machine that could not be left out. Its
// percentiles above the median are then probably too high.
func (e Entry) Disturbed(span SpanName) bool {
	return slices.ContainsFunc(e.Rounds, func(r Round) bool {
		return r.Disturbance != "" && !r.LeftOut && !r.Filtered(span)
	})
}
