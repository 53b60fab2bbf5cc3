package analysis

import (
	"cmp"
	"slices"
	"time"

	"lockcost/results"
	"lockcost/results/hlog"
	"lockcost/results/latency"
)

const (
	// maxNormalTail limits what counts as the normal P99 to this multiple of the P50. The limit matters if every
	// round has a stall, so that no round shows the normal P99.
	maxNormalTail = 10
	// delayedACK is how long the simulation of Nagle's algorithm can hold back a replica's answer to WAIT.
	delayedACK = 40 * time.Millisecond
)

// Stalls describes the stalls in one metric.
type Stalls struct {
	// LongestNS is the highest latency in a stall, minus the driver stalls that overlapped it, or 0. It includes any time
	// in a queue, so the stall may have been shorter.
	LongestNS int64
	Round     latency.Round // the one that has it
	// Worst is the path whose P99 the stalls raised most. It is nil if they did not double the P99 of any path.
	Worst *latency.Entry
}

// FindStalls finds the stalls among the picked samples of summarized paths. It ignores the measurement with synced
// commits, whose tail is that of the disk, and a path that queues behind its own WAITs.
func FindStalls(entries []latency.Entry, span latency.SpanName) (found Stalls) {
	worst := 2.0
	for _, e := range entries {
		p99, median := e.Summary[span][results.P99], e.Summary[span][results.P50].ValueNS
		normal := min(maxNormalTail*median, cmp.Or(p99.TypicalNS, maxNormalTail*median))
		if !e.Measures(span) || e.LedgerSync || blocksConnection(e) || e.Disturbed() || normal == 0 {
			continue
		}
		if e.ReplicaNagle {
			normal += int64(delayedACK)
		}
		for _, round := range e.Usable() {
			_, adjusted, _ := hlog.Buckets(round, span) // summarizing e has checked the histograms
			if n := len(adjusted); n > 0 && adjusted[n-1].NS > found.LongestNS && latency.IsStall(adjusted[n-1].NS, normal) {
				found.LongestNS, found.Round = adjusted[n-1].NS, round
			}
		}
		if factor := float64(p99.LowNS) / float64(normal); factor > worst && !e.Control {
			worst, found.Worst = factor, &e
		}
	}
	return found
}

// HeldUp returns for how long a server stalled between two rounds of a path, or 0 if none did for long. No load is
// sent while lockcost waits to begin a round, so such a stall has no samples however long it lasts.
func HeldUp(e latency.Entry) time.Duration {
	const slack = 250 * time.Millisecond // by which connecting and auditing vary
	var times []int64
	for _, round := range e.Selected() {
		if round.UnloadedNS > 0 {
			times = append(times, round.UnloadedNS)
		}
	}
	if times == nil || !latency.IsStall(slices.Max(times), slices.Min(times)+int64(slack)) {
		return 0
	}
	return time.Duration(slices.Max(times) - slices.Min(times))
}
