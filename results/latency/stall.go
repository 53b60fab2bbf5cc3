package latency

import "slices"

// ServerStalls are the times in which a Redis primary did not even answer a probe on an idle connection, for example
// because it ran another client's slow command. Such a stall holds up whichever path has its turn.
type ServerStalls struct {
	WatchedNS int64   `json:"watched_ns"` // the time in which they were looked for
	Primaries int     `json:"primaries"`  // how many were watched; each has an equal share of the locks
	LengthsNS []int64 `json:"lengths_ns,omitempty"`
	// CatchUpRatio is how long Redis needed for the acquires that had arrived in a stall, as a share of that stall.
	CatchUpRatio float64 `json:"catch_up_ratio,omitempty"`
}

// LongestNS returns the length of the longest stall, or 0.
func (s ServerStalls) LongestNS() int64 { return slices.Max(append([]int64{0}, s.LengthsNS...)) }

// Ratio returns the share of the time, 0 to 1, in which a primary was stalled.
func (s ServerStalls) Ratio() (ratio float64) {
	for _, ns := range s.LengthsNS {
		ratio += float64(ns) / float64(max(s.WatchedNS*int64(s.Primaries), 1))
	}
	return ratio
}

// A CommonStall is one of the ServerStalls as it counts for every path of a Comparison.
type CommonStall struct {
	LengthNS int64
	Ratio    float64 // the share of a round's operations that it holds up, with its backlog
}
