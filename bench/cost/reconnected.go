package cost

import (
	"slices"

	"lockcost/results/latency"
	"lockcost/workloads"
)

// reconnectedEntries returns the entries that repeat some conditions after the replica has reconnected. Those are the
// paths that wait for replicas, and the baseline. It returns nil if there is no such state to measure: see
// Plan.BothStates.
func (p planner) reconnectedEntries(c latency.Conditions) []latency.Entry {
	reconnected, ok := p.Reconnected(c.Network)
	if !ok || !p.BothStates || p.Keys > 0 || c.LedgerSync ||
		!slices.ContainsFunc(p.runnable, workloads.Path.WaitsForReplicas) {
		return nil
	}
	c.Network = reconnected
	entries := slices.DeleteFunc(p.newEntries(c), func(e latency.Entry) bool { return e.Control })
	return append(entries[:1], slices.DeleteFunc(entries[1:], func(e latency.Entry) bool {
		return !slices.ContainsFunc(p.runnable, func(path workloads.Path) bool {
			return path.Label() == e.Name() && path.WaitsForReplicas()
		})
	})...)
}
