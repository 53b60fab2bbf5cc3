package latency

import (
	"slices"
	"time"
)

// NotableDelay is longer than the delays that any shared machine has now and then.
const NotableDelay = 50 * time.Millisecond

// IsStall reports whether something that normally takes up to normalNS has stalled, if it took ns.
func IsStall(ns, normalNS int64) bool {
	const shortest = 20 * time.Millisecond // a scheduler can keep any server waiting for less
	return ns > max(2*normalNS, normalNS+int64(shortest))
}

// ServerStalls are the times in which a Redis primary did not even answer a probe on an idle connection, for example
// because it ran another client's slow command. Such a stall holds up whichever path has its turn.
type ServerStalls struct {
	WatchedNS int64   `json:"watched_ns"` // the time in which they were looked for
	Primaries int     `json:"primaries"`  // how many were watched; each has an equal share of the locks
	LengthsNS []int64 `json:"lengths_ns,omitempty"`
}

// LongestNS returns the length of the longest stall, or 0.
func (s ServerStalls) LongestNS() int64 { return slices.Max(append([]int64{0}, s.LengthsNS...)) }

// BeyondNS returns for how long an operation that arrived had to wait for more than waitNS, summed over all stalls and
// averaged over the primaries.
func (s ServerStalls) BeyondNS(waitNS int64) (ns int64) {
	for _, length := range s.LengthsNS {
		ns += max(length-waitNS, 0)
	}
	return ns / int64(max(s.Primaries, 1))
}

// Ratio returns the share of the time, 0 to 1, in which a primary was stalled.
func (s ServerStalls) Ratio() float64 { return float64(s.BeyondNS(0)) / float64(max(s.WatchedNS, 1)) }
