package cost

import (
	"slices"
	"time"

	"lockcost/bench/cost/internal/rounds"
	"lockcost/env"
	"lockcost/results/latency"
	"lockcost/workloads"
)

// Announcement says what load the user's servers will get, and for how long.
func (p Plan) Announcement(stack *env.Stack) string {
	p = p.withJobRate(stack)
	load := p.roundsLoad()
	for _, c := range p.plannedConditions() {
		for _, path := range p.Paths {
			if !path.Control {
				load.Length += time.Duration(max(len(p.Utilizations), 1)) * (p.soloDuration() + p.Overhead(c))
			}
		}
	}
	return load.WithPreparation(p.Plan, stack).String()
}

// announceHalved says what follows the solo rounds if those have lowered the rate of whole jobs. The rounds can then
// take many times as long, to get their samples.
func (p Plan) announceHalved(jobRate float64) string {
	p.JobRate = jobRate
	return p.roundsLoad().String()
}

// withPaths returns the plan for those of its paths that a testbed can run.
func (p Plan) withPaths(admitted []workloads.Path) Plan {
	p.Paths = slices.DeleteFunc(slices.Clone(p.Paths), func(path workloads.Path) bool {
		return !slices.ContainsFunc(admitted, func(other workloads.Path) bool { return other.Label() == path.Label() })
	})
	return p
}

// roundsLoad returns the load of the planned rounds. The plan must have a JobRate.
func (p Plan) roundsLoad() (load rounds.Load) {
	load.LowRate, load.HighRate = p.rateRange()
	if p.JobRate < p.Rate {
		load.LedgerRate = p.JobRate
	}
	if p.addsRounds() {
		load.Caveat = ", or longer on a busy machine"
	}
	paths := p.Measured()
	for _, conditions := range p.plannedConditions() {
		c := latency.Comparison{Conditions: conditions}
		for _, path := range paths {
			c.Entries = append(c.Entries, new(p.Entry(path, conditions)))
		}
		load.Length += time.Duration(p.Rounds*max(len(p.Utilizations), 1)) *
			rounds.PlannedLength(p.Plan, conditions, paths, p.duration(c))
	}
	return load
}
