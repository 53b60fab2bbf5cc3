package latencytext

import (
	"slices"

	"lockcost/results"
	"lockcost/results/latency"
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

// hasBothStates reports whether a record has measured WAIT before and after the replica has reconnected.
func hasBothStates(r *latency.Record) bool {
	return slices.ContainsFunc(r.Entries, func(e latency.Entry) bool { return r.Plan.SecondState(e.Network) }) ||
		slices.ContainsFunc(r.Capacity, func(c latency.Capacity) bool { return c.Nagle != nil })
}

// SlowVersions says which servers have the slow state of the replica.
const SlowVersions = "Redis before 8.12 has the slow state after a reconnection, Redis 8.12+ never, " +
	"and Valkey 8.1+ always."

func onlySlow(plan latency.Plan) bool {
	return slices.ContainsFunc(plan.Networks, func(n results.Network) bool { return n.ReplicaNagle })
}

// SimulatedNagle returns a sentence about a run that has only the slow state of the replica, and "" for any other.
func SimulatedNagle(plan latency.Plan) string {
	if !onlySlow(plan) {
		return ""
	}
	return "This simulates a slow replica, with Nagle's algorithm and no other writers."
}

func statesOf(r *latency.Record) results.ReplicaStates {
	primary := r.Environment.Primary()
	return results.StatesOf(primary.Kind, primary.Version)
}

// linkNote says which states of the replica a record simulates, and how to get those of another version. It returns ""
// if none is simulated.
func linkNote(r *latency.Record) string {
	const noDelay = "This simulates a replica with TCP_NODELAY, the best case for WAIT. "
	switch has := statesOf(r); {
	case hasBothStates(r) && !has.Fast:
		return "This Valkey always answers WAIT as slowly as after a reconnection."
	case hasBothStates(r):
		return "A replica of Redis 8.12+ stays fast (--replica-nagle=false), and one of Valkey 8.1+ is always slow."
	case onlySlow(r.Plan) && !has.Fast:
		return SimulatedNagle(r.Plan) + " Valkey 8.1+ has no other; for Redis 8.12+, use --replica-nagle=false."
	case !simulatesNoDelay(r):
		return SimulatedNagle(r.Plan)
	case !has.Fast:
		return noDelay + "This Valkey never sets that option, so measure its WAIT with --replica-nagle."
	case !has.Slow:
		return "This Redis keeps its replica fast after a reconnection. For one before 8.12, or Valkey, use --replica-nagle."
	}
	return noDelay + "For one that has reconnected, use --replica-nagle."
}

// LinkLabel names the state of the replica's link in a few words for a figure. It returns "" if none is simulated, or
// if each stands beside its results.
func LinkLabel(r *latency.Record) string {
	switch fast := statesOf(r).Fast; {
	case hasBothStates(r) && !fast:
		return "this Valkey is always as slow as after a reconnection"
	case hasBothStates(r) && r.Plan.Sweep != nil:
		return "WAIT in the worse state of the replica"
	case hasBothStates(r):
		return ""
	case onlySlow(r.Plan):
		return "Nagle's algorithm at the replica"
	case !simulatesNoDelay(r):
		return ""
	case !fast:
		return "simulated TCP_NODELAY at the replica, which this Valkey lacks"
	}
	return "replica with TCP_NODELAY"
}

// simulatesNoDelay reports whether a path has waited for a distant replica that had TCP_NODELAY.
func simulatesNoDelay(r *latency.Record) bool {
	return slices.ContainsFunc(r.Entries, func(e latency.Entry) bool {
		return e.WaitsForReplicas && e.ReplicaRTTNS > 0 && !e.ReplicaNagle
	})
}

// stateName names the slow state of the replica on a network, as a phrase that can follow a verb.
func stateName(plan latency.Plan, n results.Network) string {
	if plan.SecondState(n) {
		return AfterReconnection
	}
	return "with a slow replica"
}

// upgradeAdvice says what avoids a miss that occurs only after the replica has reconnected.
func upgradeAdvice(sharedConnection bool) string {
	if sharedConnection {
		return "Give WAIT a pool, or use Redis 8.12 or later, whose replica stays fast."
	}
	return "On Redis 8.12 or later, the replica stays fast."
}
