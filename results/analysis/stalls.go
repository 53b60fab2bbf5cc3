package analysis

import (
	"cmp"
	"slices"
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

// Stalls describes the stalls in one metric.
type Stalls struct {
	// LongestNS is the longest stall of a server, minus the driver stalls that overlapped it. It is 0 if the machine's
	// noise can explain every delay.
	LongestNS int64
	// OthersHidden is set if processes that lockcost could not see may have caused that stall.
	OthersHidden bool
	// Ambiguous is set if noise can explain that stall, but the servers' own work may have caused the noise.
	Ambiguous bool
	// Worst is the path whose P99 the stalls raised most. It is nil if they did not double the P99 of any path.
	Worst *results.Path
}

// Significant reports whether a summary must mention the stalls.
func (s Stalls) Significant() bool { return s.Worst != nil || s.LongestNS >= int64(longStall) }

// FindStalls finds the stalls of summarized paths. It ignores the rounds in which the machine was disturbed, and the
// measurement with synced commits, whose P99 no summary shows.
func FindStalls(paths []results.Path, span results.SpanName) (found Stalls) {
	worst := float64(stallFactor)
	for _, p := range paths {
		p := undisturbed(p)
		p99, median := p.Summary[span][results.P99], p.Summary[span][results.P50].ValueNS
		normal := min(maxNormalTail*median, cmp.Or(p99.TypicalNS, maxNormalTail*median))
		if !p.Measures(span) || p.LedgerSync || normal == 0 {
			continue
		}
		for _, run := range slices.DeleteFunc(p.Usable(), func(run results.Run) bool { return !stalled(run) }) {
			_, adjusted, err := hlog.MergeRuns([]results.Run{run}, span)
			if err == nil && adjusted.Quantile(1) > max(stallFactor*normal, median+int64(delaySlack), found.LongestNS) {
				found.LongestNS = adjusted.Quantile(1)
				found.OthersHidden, found.Ambiguous = run.OthersHidden, !delayedBeyond(run, run.Noise)
			}
		}
		if factor := float64(p99.LowNS) / float64(normal); factor > worst && !p.Control {
			worst, found.Worst = factor, &p
		}
	}
	return found
}
