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

// A Link says which states of the replica a record simulates. It is empty if the record simulates none.
type Link struct {
	Label string // a few words for a figure, or "" if each state stands beside its results
	note  string // sentences that also say how to get the states of another version
}

// LinkOf describes the link to the replica of a record.
func LinkOf(r *latency.Record) Link {
	const (
		both    = "A replica of Redis 8.12+ stays fast (--replica-nagle=false), and one of Valkey 8.1+ is always slow."
		slow    = "Nagle's algorithm at the replica"
		fast    = "replica with TCP_NODELAY"
		noDelay = "This simulates a replica with TCP_NODELAY, the best case for WAIT. "
	)
	primary := r.Environment.Primary()
	switch has := results.StatesOf(primary.Kind, primary.Version); {
	case hasBothStates(r) && !has.Fast:
		return Link{"this Valkey is always as slow as after a reconnection",
			"This Valkey always answers WAIT as slowly as after a reconnection."}
	case hasBothStates(r) && r.Plan.Sweep != nil:
		return Link{"WAIT in the worse state of the replica", both}
	case hasBothStates(r):
		return Link{note: both}
	case onlySlow(r.Plan) && !has.Fast:
		return Link{slow, SimulatedNagle(r.Plan) + " Valkey 8.1+ has no other; for Redis 8.12+, use --replica-nagle=false."}
	case onlySlow(r.Plan):
		return Link{slow, SimulatedNagle(r.Plan)}
	case !simulatesNoDelay(r):
		return Link{}
	case r.Plan.LacksSlowState:
		return Link{fast, noDelay + "Only Linux can simulate the slow state. " + SlowVersions}
	case !has.Fast:
		return Link{"simulated TCP_NODELAY at the replica, which this Valkey lacks",
			noDelay + "This Valkey never sets that option, so measure its WAIT with --replica-nagle."}
	case !has.Slow:
		return Link{fast,
			"This Redis keeps its replica fast after a reconnection. For one before 8.12, or Valkey, use --replica-nagle."}
	}
	return Link{fast, noDelay + "For one that has reconnected, use --replica-nagle."}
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
