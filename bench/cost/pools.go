package cost

import (
	"cmp"
	"errors"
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

// sizePools sets the sizes of the pools that the paths of a schedule share. It fails if a
// server cannot spare the connections that the load needs.
func (s servers) sizePools(settings *workloads.Settings, c results.Conditions, paths []workloads.Path) (err error) {
	drivers := max(s.plan.Shard.Count, 1)

	budget := s.stack.Budgets[env.KindRedis]
	busy := 2*(budget.RTT+c.RTT(results.ClientRTT)) + c.RTT(results.ReplicaRTT)
	stall := allowedStall
	if slices.ContainsFunc(paths, workloads.Path.WaitsForReplicas) {
		busy = max(busy, s.replicaWait)
		stall = max(stall, s.plan.WaitTimeout) // so that WAIT times out, and not the pool
	}
	settings.LockPool, err = workloads.LockPoolSize(budget, s.plan.Paths, drivers,
		minSpare+s.plan.inFlight(c, 2*busy), spareConnections+s.plan.inFlight(c, 2*busy+stall))
	for _, service := range workloads.Services() {
		if service.Limit != nil && s.plan.Uses(service) { // each holder keeps a connection
			need := minSpare + s.plan.inFlight(c, s.plan.Hold*3/2)
			_, tooFew := s.stack.Budgets[env.Kind(service.Name)].Size(drivers, need, need)
			err = errors.Join(err, tooFew)
		}
	}
	if !settings.Ledger {
		return err
	}

	// A much larger pool lets a short stall turn into a lasting overload: with 128 busy
	// threads on one CPU, MariaDB did a third fewer jobs than with a few.
	const perCPU, maxActive, maxSize = 24, 128, 1024
	active := maxActive / drivers
	if s.stack.Owned {
		active = min(perCPU*cmp.Or(len(s.stack.Pinned), runtime.NumCPU()), maxActive)
	}
	budget = s.stack.Budgets[env.KindLedger]
	busy = maxLedgerRoundTrips * (budget.RTT + c.RTT(results.LedgerRTT))
	if slices.ContainsFunc(s.plan.Paths, func(path workloads.Path) bool { return path.Guard().HoldsTransaction }) {
		busy += s.plan.Hold * 3 / 2
	}
	n := s.plan.inFlight(c, busy)
	size, ledgerErr := budget.Size(drivers, minSpare+n, min(max(active, minSpare)+n, maxSize))
	settings.LedgerPool = size
	return errors.Join(err, ledgerErr)
}
