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
	// stallFactor is how many times a path's normal P99 an operation must take to count
	// as stalled.
	stallFactor = 2
	// maxNormalTail limits what counts as the normal P99 to this multiple of the P50. The limit matters if every
	// round has a stall, so that no round shows the normal P99.
	maxNormalTail = 10
	// delayedACK is how long the simulation of Nagle's algorithm can hold back a replica's answer to WAIT.
	delayedACK = 40 * time.Millisecond
)

// Stalls describes the stalls in one metric.
type Stalls struct {
	// LongestNS is the highest latency in a stall of a server, minus the driver stalls that overlapped it. It includes
	// any time in a queue, so the stall may have been shorter. It is 0 if the machine's noise can explain every delay.
	LongestNS int64
	// OthersHidden is set if processes that lockcost could not see may have caused that stall.
	OthersHidden bool
	// Ambiguous is set if noise can explain that stall, but the servers' own work may have caused the noise.
	Ambiguous bool
	// Slowest is the longest of the operations that took far longer than is normal for their path, whatever the
	// cause was. Its Path is nil if there is none.
	Slowest Outlier
	// Worst is the path whose P99 the stalls raised most. It is nil if they did not double the P99 of any path.
	Worst *latency.Entry
}

// An Outlier is an operation that took far longer than the median of its path.
type Outlier struct {
	Entry        *latency.Entry
	NS, MedianNS int64 // without the stalls of the driver
}

// FindStalls finds the stalls of summarized paths. It ignores the measurement with synced commits,
// whose tail is that of the disk, and a path that queues behind its own WAITs.
func FindStalls(entries []latency.Entry, span latency.SpanName) (found Stalls) {
	worst := float64(stallFactor)
	for _, e := range entries {
		p99, median := e.Summary[span][results.P99], e.Summary[span][results.P50].ValueNS
		normal := min(maxNormalTail*median, cmp.Or(p99.TypicalNS, maxNormalTail*median))
		if !e.Measures(span) || e.LedgerSync || blocksConnection(e) || normal == 0 {
			continue
		}
		if e.ReplicaNagle {
			normal += int64(delayedACK)
		}
		for _, round := range e.Usable() {
			_, adjusted, _ := hlog.Buckets(round, span) // summarizing e has checked the histograms
			if adjusted == nil {
				continue
			}
			longest := adjusted[len(adjusted)-1].NS
			stall, noise := causeOfDelay(round, span, longest-median)
			if noise {
				continue
			}
			if longest > max(stallFactor*normal, maxNormalTail*median, found.Slowest.NS) && !e.Control {
				found.Slowest = Outlier{&e, longest, median}
			}
			if stall && longest > max(stallFactor*normal, found.LongestNS) {
				found.LongestNS, found.OthersHidden = longest, round.OthersHidden
				found.Ambiguous = ambiguous(round, span, longest-median)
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
	const shortest = 500 * time.Millisecond
	var times []time.Duration
	for _, round := range e.Rounds {
		if round.UnloadedNS > 0 {
			times = append(times, time.Duration(round.UnloadedNS))
		}
	}
	if len(times) == 0 {
		return 0
	}
	usual := slices.Min(times)
	if extra := slices.Max(times) - usual; extra > max(shortest, stallFactor*usual) {
		return extra
	}
	return 0
}
