package analysis

import (
	"slices"

	"lockcost/results/latency"
)

// soloRun returns a complete run in which the path had the servers to itself and nearly
// every job succeeded, or the zero Run. Driver stalls invalidate its times, but not its counts.
func soloRun(p latency.Path) latency.Run {
	for _, run := range withSolo(p) {
		if run.Interleaved <= 1 && !run.Interrupted && float64(run.Granted) >= minAchievedRatio*float64(run.Offered) {
			return run
		}
	}
	return latency.Run{}
}

// withSolo returns the runs of a path's rounds, followed by its solo run if it has one.
func withSolo(p latency.Path) []latency.Run {
	if p.Solo == nil {
		return p.Runs
	}
	return append(slices.Clip(p.Runs), *p.Solo)
}

// WorkOf returns the round trips and commits of one job.
func WorkOf(p latency.Path) latency.Work { return soloRun(p).Work }

// ServerCPUs returns how many CPUs all servers together use for the path's rate.
func ServerCPUs(p latency.Path) (cpus float64) {
	for _, ns := range soloRun(p).CPUNS {
		cpus += ns * p.RatePerS / 1e9
	}
	return cpus
}
