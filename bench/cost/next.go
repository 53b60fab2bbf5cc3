package cost

import (
	"slices"
	"time"

	"lockcost/bench/cost/internal/rounds"
	"lockcost/bench/cost/testbed"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/workloads"
)

// A planner decides what a run measures. It measures nothing itself, and never changes.
type planner struct {
	Plan
	runnable     []workloads.Path                         // see Testbed.Paths
	newEntries   func(latency.Conditions) []latency.Entry // see Testbed.Entries
	ownServers   bool                                     // lockcost has started the servers on this machine
	oneServerCPU bool                                     // they share a single CPU
}

// An action says what is measured next: a solo round, a round, or nothing if the run is complete.
type action struct {
	solo  *latency.Entry      // the entry to measure alone
	round *latency.Comparison // the comparison to measure for one round; it points into entries

	entries []latency.Entry // the paths of the record from now on; nil until the solo rounds have ended
	left    []int           // how many more rounds each of their comparisons needs, as far as is known
}

// next returns what is measured next, given the entries of the record and the solo rounds so far. It changes neither.
//
//  1. Each path runs alone, and the rate of the job is halved until it is not too high for any of them. That decides
//     the entries (see chooseEntries). A resumed record has them already.
//  2. The comparisons get their rounds one after the other (see analysis.RoundsLeft).
//  3. If jobs queue in those rounds after all, they are measured again (see afterQueue).
func (p planner) next(entries []latency.Entry, solos rounds.Solos) action {
	entries = slices.Clone(entries)
	if len(entries) == 0 {
		var untested []latency.Entry
		if entries, untested = p.chooseEntries(solos); len(untested) > 0 {
			return action{solo: &untested[0]}
		}
	}
	comparisons := latency.Comparisons(entries)
	var left []int
	for _, c := range comparisons {
		left = append(left, p.roundsLeft(c))
	}
	for i, c := range comparisons {
		if changed := p.afterQueue(entries, c, left[i]); changed != nil {
			return p.next(changed, solos)
		}
		if left[i] > 0 {
			return action{round: &c, entries: entries, left: left}
		}
	}
	return action{entries: entries, left: left}
}

func measuresAcquire(c latency.Comparison) bool {
	return slices.ContainsFunc(c.Entries, func(e *latency.Entry) bool { return e.Measures(latency.SpanAcquire) })
}

// roundsLeft returns how many more rounds a comparison needs.
func (p Plan) roundsLeft(c latency.Comparison) int {
	switch {
	case c.Superseded():
		return 0
	case p.Share.Count > 0, p.Keys > 0: // all drivers must follow the same plan, and hot keys leave nothing out
		return max(p.Rounds-c.Rounds(), 0)
	}
	return analysis.RoundsLeft(c, p.Rounds)
}

// duration returns the measured time of each path in a round of the comparison. At a lowered rate it grows, up to a
// limit, so that the round keeps its number of jobs.
func (p Plan) duration(c latency.Comparison) time.Duration {
	usual, longest := p.Duration, p.Duration
	if p.JobDuration > 0 && !measuresAcquire(c) {
		usual = p.JobDuration
	}
	const limit = roundSamples * time.Second / testbed.LowRate * 5 / 4 // a driver stall may exclude some samples
	if p.OneRate {
		longest = limit
	} else if !c.LedgerSync { // all rounds together must still have a P99, even if noise takes a third of the samples
		seconds := 1.5 * float64(results.MinSamples(results.P99)) / c.RatePerS / float64(p.Rounds)
		longest = max(longest, min(time.Duration(seconds*float64(time.Second)).Round(time.Millisecond), limit))
	}
	sameJobs := time.Duration(float64(usual) * p.plannedRate(c.LedgerSync) / c.RatePerS)
	return max(usual, min(sameJobs, longest))
}

// soloDuration returns the measured time of a solo round.
func (p Plan) soloDuration() time.Duration {
	if p.Keys > 0 { // the rounds themselves are long enough to show an overload
		return min(rounds.SoloDuration(p.Plan), time.Second)
	}
	return rounds.SoloDuration(p.Plan)
}
