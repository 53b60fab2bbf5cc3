package analysis

import (
	"fmt"
	"math"

	"lockcost/results/units"
)

const (
	driftRatio   = 0.10 // of the median of the first third
	driftSeconds = 6    // with fewer, a third would be a single point
)

// Drift returns a warning if latency moved monotonically by over 10 % from the first to
// the last third of a run, or "". Medians are in nanoseconds; zeros (seconds without
// samples) are ignored.
//
// Drift never excludes data.
func Drift(perSecondMedians []int64) (warning string) {
	var medians []float64
	for _, ns := range perSecondMedians {
		if ns != 0 {
			medians = append(medians, float64(ns))
		}
	}
	n := len(medians)
	if n < driftSeconds {
		return ""
	}
	first := Median(medians[:n/3])
	middle := Median(medians[n/3 : n-n/3])
	last := Median(medians[n-n/3:])
	monotonic := first <= middle && middle <= last || first >= middle && middle >= last
	if !monotonic || math.Abs(last-first) <= driftRatio*first {
		return ""
	}
	return fmt.Sprintf("drift: the median went from %s in the first third of the window to %s in the last",
		units.Duration(int64(first)), units.Duration(int64(last)))
}
