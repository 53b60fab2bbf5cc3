package latencytext

import (
	"slices"

	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
)

// SimulatedNagle returns a sentence about a run with --replica-nagle, and "" for any other.
func SimulatedNagle(plan latency.Plan) string {
	if !slices.ContainsFunc(plan.Networks, func(n results.Network) bool { return n.ReplicaNagle }) {
		return ""
	}
	return "This simulates a replica that has reconnected and uses Nagle's algorithm, with no other writers."
}

// linkNote says which state of the replica's link a run simulates, or returns "" if none.
func linkNote(r *latency.Record) string {
	const noDelay = "This simulates a replica with TCP_NODELAY, the best case for WAIT. "
	switch {
	case !simulatesNoDelay(r):
		return SimulatedNagle(r.Plan)
	case alwaysNagle(r):
		return noDelay + "This Valkey never sets that option, so measure its WAIT with --replica-nagle."
	}
	return noDelay + "For one that has reconnected, use --replica-nagle."
}

// NoDelayLabel returns a few words for a figure if the record simulates a replica with TCP_NODELAY, and "" otherwise.
// Network names the other state.
func NoDelayLabel(r *latency.Record) string {
	switch {
	case !simulatesNoDelay(r):
		return ""
	case alwaysNagle(r):
		return "simulated TCP_NODELAY at the replica, which this Valkey lacks"
	}
	return "replica with TCP_NODELAY"
}

// simulatesNoDelay reports whether a path has waited for a distant replica that had TCP_NODELAY.
func simulatesNoDelay(r *latency.Record) bool {
	return slices.ContainsFunc(r.Entries, func(e latency.Entry) bool {
		counted := analysis.WorkOf(e).ReplicaRoundTrips // the name of a lock library does not tell
		waits := r.Plan.Form(e.Name()).Wait != results.NoWait || counted != nil && *counted > 0
		return waits && e.ReplicaRTTNS > 0 && !e.ReplicaNagle
	})
}

func alwaysNagle(r *latency.Record) bool {
	return slices.ContainsFunc(r.Environment.Servers, func(s results.Server) bool {
		return s.Kind == "Valkey" && results.AlwaysNagle(s.Version)
	})
}
