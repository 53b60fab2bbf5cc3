package analysis

import (
	"lockcost/results"
	"lockcost/results/latency"
)

// WorkOf returns the round trips and commits of one job.
func WorkOf(e latency.Entry) latency.Work { return e.Alone().Work }

// ServerCPUs returns how many CPUs all servers together use for the path's rate.
func ServerCPUs(e latency.Entry) (cpus float64) {
	for _, ns := range e.Alone().CPUNS {
		cpus += ns * e.RatePerS / 1e9
	}
	return cpus
}

// MayWait reports whether the path of a summarized entry waits for replicas, or is a lock library that was not seen to
// do without.
func MayWait(plan latency.Plan, e latency.Entry) bool {
	if counted := WorkOf(e).ReplicaRoundTrips; e.IsClient() {
		return counted == nil || *counted > 0
	}
	return plan.Form(e.Name()).Wait != results.NoWait
}
