package analysis

import "lockcost/results/latency"

// WorkOf returns the round trips and commits of one job.
func WorkOf(e latency.Entry) latency.Work { return e.Alone().Work }

// ServerCPUs returns how many CPUs all servers together use for the path's rate.
func ServerCPUs(e latency.Entry) (cpus float64) {
	for _, ns := range e.Alone().CPUNS {
		cpus += ns * e.RatePerS / 1e9
	}
	return cpus
}
