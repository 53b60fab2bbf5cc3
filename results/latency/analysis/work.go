package analysis

import (
	"slices"

	"lockcost/results/latency"
)

// soloRound returns a complete round in which the path had the servers to itself and nearly
// every job succeeded, or the zero Run. Driver stalls invalidate its times, but not its counts.
func soloRound(e latency.Entry) latency.Round {
	for _, round := range withSolo(e) {
		if round.Interleaved <= 1 && !round.Interrupted && float64(round.Granted) >= minAchievedRatio*float64(round.Offered) {
			return round
		}
	}
	return latency.Round{}
}

// withSolo returns the rounds of an entry, followed by its solo round if it has one.
func withSolo(e latency.Entry) []latency.Round {
	if e.Solo == nil {
		return e.Rounds
	}
	return append(slices.Clip(e.Rounds), *e.Solo)
}

// WorkOf returns the round trips and commits of one job.
func WorkOf(e latency.Entry) latency.Work { return soloRound(e).Work }

// ServerCPUs returns how many CPUs all servers together use for the path's rate.
func ServerCPUs(e latency.Entry) (cpus float64) {
	for _, ns := range soloRound(e).CPUNS {
		cpus += ns * e.RatePerS / 1e9
	}
	return cpus
}
