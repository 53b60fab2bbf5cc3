package cost

import (
	"cmp"
	"runtime"
	"slices"
	"time"

	"lockcost/env"
	"lockcost/results"
	"lockcost/workloads"
)

// Pools are sized by Little's law. A longer stall than they allow for makes jobs wait for a
// connection instead of a reply, and their latency includes that wait.
const (
	spareConnections = 16
	allowedStall     = 32 * time.Millisecond
	// minSpare keeps random arrivals from waiting for each other.
	minSpare = 4
)

// inFlight returns how many of one driver's jobs are in a step that takes d.
func (p Plan) inFlight(c results.Conditions, d time.Duration) int {
	return int(c.RatePerS / float64(max(p.Shard.Count, 1)) * d.Seconds())
}

// demands returns what a schedule asks of the pools to each server, from which
// workloads.Path.PoolSize decides their sizes.
func (s servers) demands(c results.Conditions, paths []workloads.Path) map[env.Kind]workloads.Demand {
	all := map[env.Kind]workloads.Demand{env.KindRedis: s.redisDemand(c, paths)}
	for _, service := range workloads.Services() {
		if service.Limit != nil && s.plan.Uses(service) { // each holder keeps a connection
			need := minSpare + s.plan.inFlight(c, s.plan.Hold*3/2)
			all[env.Kind(service.Name)] = workloads.Demand{Need: need, Clients: s.plan.Shard.Count}
		}
	}
	if c.Effect == results.EffectCharge {
		all[env.KindLedger] = s.ledgerDemand(c)
	}
	return all
}

func (s servers) redisDemand(c results.Conditions, paths []workloads.Path) workloads.Demand {
	busy := 2*(s.stack.Budgets[env.KindRedis].RTT+c.RTT(results.ClientRTT)) + c.RTT(results.ReplicaRTT)
	stall := allowedStall
	if slices.ContainsFunc(paths, workloads.Path.WaitsForReplicas) {
		busy = max(busy, s.replicaWait)
		stall = max(stall, s.plan.WaitTimeout) // so that WAIT times out, and not the pool
	}
	return workloads.Demand{
		Need:    minSpare + s.plan.inFlight(c, 2*busy),
		Want:    spareConnections + s.plan.inFlight(c, 2*busy+stall),
		Clients: s.plan.Shard.Count, Paths: s.plan.Paths,
	}
}

func (s servers) ledgerDemand(c results.Conditions) workloads.Demand {
	// A much larger pool lets a short stall turn into a lasting overload: with 128 busy
	// threads on one CPU, MariaDB did a third fewer jobs than with a few.
	const perCPU, maxActive = 24, 128
	active := maxActive / max(s.plan.Shard.Count, 1)
	if s.stack.Owned {
		active = min(perCPU*cmp.Or(len(s.stack.Pinned), runtime.NumCPU()), maxActive)
	}
	busy := maxLedgerRoundTrips * (s.stack.Budgets[env.KindLedger].RTT + c.RTT(results.LedgerRTT))
	if slices.ContainsFunc(s.plan.Paths, func(path workloads.Path) bool { return path.Guard().HoldsTransaction }) {
		busy += s.plan.Hold * 3 / 2
	}
	n := s.plan.inFlight(c, busy)
	return workloads.Demand{Need: minSpare + n, Want: max(active, minSpare) + n, Clients: s.plan.Shard.Count}
}
