package claims

import (
	"fmt"
	"strings"
	"time"

	"lockcost/results/units"
)

// list is a measurement of several things, or under several conditions.
type list[T fmt.Stringer] []T

func (l list[T]) String() string {
	parts := make([]string, len(l))
	for i, one := range l {
		parts[i] = one.String()
	}
	return strings.Join(parts, "; ") + "."
}

// median returns the median of sorted values, the lower one if there are two; 0
// if there are none.
func median(sorted []int64) int64 {
	if len(sorted) == 0 {
		return 0
	}
	return sorted[(len(sorted)-1)/2]
}

func sum(values []int64) (total int64) {
	for _, v := range values {
		total += v
	}
	return total
}

// medianAndRange formats sorted durations in nanoseconds.
func medianAndRange(sorted []int64) string {
	if len(sorted) == 0 {
		return "never"
	}
	text := units.Duration(median(sorted))
	if n := len(sorted); n > 1 {
		text += fmt.Sprintf(" (%s to %s)", units.Duration(sorted[0]), units.Duration(sorted[n-1]))
	}
	return text
}

func duration(d time.Duration) string { return units.Duration(int64(d)) }

// atRTT formats an added replica RTT.
func atRTT(rttNS int64) string {
	if rttNS == 0 {
		return "on loopback"
	}
	return "at " + units.Duration(rttNS) + " RTT"
}
