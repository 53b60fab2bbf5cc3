package latencytext

import (
	"slices"

	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
)

// The two states of the replica's link, in words for a reader who has not heard of Nagle's algorithm.
const (
	beforeReconnection = "before the replica has reconnected"
	AfterReconnection  = "after the replica has reconnected"
)

// BeforeReconnection names the state of the replica in the other comparisons of a table that has a Reconnected one. It
// returns "" for any other table.
func BeforeReconnection(t latency.Table) string {
	if t.Reconnected.Entries == nil {
		return ""
	}
	return beforeReconnection
}

// hasBothStates reports whether a run has measured WAIT before and after the replica has reconnected.
func hasBothStates(r *latency.Record) bool {
	return slices.ContainsFunc(r.Entries, func(e latency.Entry) bool { return r.Plan.SecondState(e.Network) })
}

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
	case hasBothStates(r) && alwaysNagle(r):
		return "Both states of the replica are simulated, with no other writers. This Valkey always answers WAIT as " +
			"slowly as after a reconnection."
	case hasBothStates(r):
		return "Both states of the replica are simulated, with no other writers. Nagle's algorithm delays its answers to " +
			"WAIT once it has reconnected, and always on Valkey 8.1 or later."
	case !simulatesNoDelay(r):
		return SimulatedNagle(r.Plan)
	case alwaysNagle(r):
		return noDelay + "This Valkey never sets that option, so measure its WAIT with --replica-nagle."
	}
	return noDelay + "For one that has reconnected, use --replica-nagle."
}

// LinkLabel names the state of the replica's link in a few words for a figure. It returns "" if none is simulated, or
// if both are, since each then stands beside its results.
func LinkLabel(r *latency.Record) string {
	switch {
	case hasBothStates(r) && alwaysNagle(r):
		return "this Valkey is always as slow as after a reconnection"
	case hasBothStates(r):
		return ""
	case SimulatedNagle(r.Plan) != "":
		return "replica with Nagle's algorithm"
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
