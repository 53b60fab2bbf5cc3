package analysis

import (
	"cmp"
	"time"

	"lockcost/results"
	"lockcost/results/hlog"
)

const (
	// stallFactor is how many times a path's normal P99 an operation must take to count
	// as stalled.
	stallFactor = 2
	// maxNormalTail limits what counts as the normal P99 to this multiple of the P50. The limit matters if every
	// round has a stall, so that no round shows the normal P99.
	maxNormalTail = 10
	// longStall is the length from which a stall is reported even if it does not affect the P99.
	longStall = 100 * time.Millisecond
)

// Stalls describes the server stalls in one metric.
type Stalls struct {
	LongestNS int64 // the longest stall, minus the driver stalls that overlapped it
	// Worst is the path whose P99 the stalls raised most. It is nil if they did not double the P99 of any path.
	Worst *results.Path
}

// Significant reports whether a summary must mention the stalls.
func (s Stalls) Significant() bool { return s.Worst != nil || s.LongestNS >= int64(longStall) }

// FindStalls finds the stalls of summarized paths.
func FindStalls(paths []results.Path, span results.SpanName) (found Stalls) {
	worst := float64(stallFactor)
	for i, p := range paths {
		p99, limit := p.Summary[span][results.P99], maxNormalTail*p.Summary[span][results.P50].ValueNS
		normal := min(limit, cmp.Or(p99.TypicalNS, limit))
		if !p.Measures(span) || normal == 0 {
			continue
		}
		if _, adjusted, err := hlog.MergeRuns(p.Usable(), span); err == nil && adjusted.Quantile(1) > stallFactor*normal {
			found.LongestNS = max(found.LongestNS, adjusted.Quantile(1))
		}
		if factor := float64(p99.LowNS) / float64(normal); factor > worst && !p.Control {
			worst, found.Worst = factor, &paths[i]
		}
	}
	return found
}
