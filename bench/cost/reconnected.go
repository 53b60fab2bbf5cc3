package cost

import (
	"slices"

	"lockcost/results/latency"
	"lockcost/workloads"
)

// reconnectedEntries returns the entries that measure the acquire again after the replica has reconnected, given the
// conditions of the job. Those are the paths that wait for replicas, and the baseline. It returns nil if there is no
// such state to measure: see Plan.BothStates.
func (p planner) reconnectedEntries(c latency.Conditions) []latency.Entry {
	reconnected, ok := p.Reconnected(c.Network)
	if !ok || !p.BothStates || p.Keys > 0 || c.LedgerSync ||
		!slices.ContainsFunc(p.runnable, workloads.Path.WaitsForReplicas) {
		return nil
	}
	baseline := p.runnable[slices.IndexFunc(p.runnable, func(path workloads.Path) bool { return !path.Control })]
	paths := slices.DeleteFunc(slices.Clone(p.runnable), func(path workloads.Path) bool {
		return !path.WaitsForReplicas() && path.Label() != baseline.Label()
	})
	c.Network = reconnected
	if !slices.ContainsFunc(paths, workloads.Path.NeedsLedger) {
		c.RatePerS, c.Effect = p.Rate, latency.EffectNone
	}
	var entries []latency.Entry
	for _, e := range p.newEntries(c) {
		if slices.ContainsFunc(paths, func(path workloads.Path) bool { return path.Label() == e.Name() }) {
			e.Reconnected = true
			entries = append(entries, e)
		}
	}
	return entries
}
