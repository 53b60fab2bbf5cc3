package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"lockcost/plots/text"
	"lockcost/results"
	"lockcost/results/analysis"
	"lockcost/results/units"
)

// Advice is the recommendation, for the two places that a job's effect can be in.
type Advice struct {
	InDatabase Recommendation `json:"effect_in_database"`
	Outside    Recommendation `json:"effect_outside"`
}

// Recommendation describes what to do, and why.
type Recommendation struct {
	Paths   []string `json:"paths"` // empty if the measurements support none
	Lead    string   `json:"lead"`
	Reasons []string `json:"reasons"`
}

// candidates returns the paths that protected the ledger in every fault class.
// Paths without a lock count only if there are no others: dropping the lock is a
// change of design, not a remedy.
func (r *Report) candidates() (paths, lockless []string) {
	for _, p := range r.Paths {
		switch {
		case !p.Prevents(results.RecordedTwice):
		case p.lockless:
			lockless = append(lockless, p.Path)
		default:
			paths = append(paths, p.Path)
		}
	}
	if paths == nil {
		return lockless, nil
	}
	return paths, lockless
}

// adviseInDatabase recommends the cheapest candidate.
func (r *Report) adviseInDatabase() Recommendation {
	const condition = "If the effect is a write to your database: "
	candidates, lockless := r.candidates()
	var a Recommendation
	switch network, ranked := r.rank(candidates); {
	case len(candidates) == 0:
		a.Lead = condition + "these results support no path."
		a.Reasons = []string{"No path went through every fault class with a correct ledger."}
	case len(ranked) == 0:
		a.Paths = candidates
		a.Reasons = []string{"Not ranked by cost: no run has a confidence interval for the whole job."}
	default:
		a.Paths, a.Reasons = cheapest(network, ranked, candidates)
	}
	if len(a.Paths) > 0 {
		a.Lead = condition + "use " + text.List(a.Paths, "or") + "."
	}
	var evidence []string
	for _, path := range a.Paths {
		evidence = append(evidence, r.evidence(r.path(path)))
	}
	a.Reasons = append(evidence, a.Reasons...)
	if len(lockless) > 0 {
		a.Reasons = append(a.Reasons, "You may not need a lock service: "+
			text.List(lockless, "and")+" kept the ledger correct without one. "+
			"Concurrent attempts at an order then repeat the work or wait in the database.")
	}
	if ledgers := r.ledgers(); len(ledgers) > 1 {
		a.Reasons = append(a.Reasons, "The results come from different ledgers ("+strings.Join(ledgers, ", ")+
			"). Costs are not compared across them, and a failover trial tests only the ledger it ran on.")
	}
	untested := r.names(func(p Path) bool { return len(p.Untested()) > 0 && p.With(results.RecordedTwice) == nil })
	if len(untested) > 0 {
		a.Reasons = append(a.Reasons, "Not considered, because fault classes are untested: "+
			text.PathNames(untested)+".")
	}
	if r.Cluster != nil {
		safe, _ := r.Cluster.candidates()
		a.Reasons = append(a.Reasons, "Redis Cluster has its own results, below. "+
			"Correct in every fault class there: "+cmp.Or(text.PathNames(safe), "no path tested")+".")
	}
	return a
}

// rank orders the candidates by cost within one network of one run, because other
// costs cannot be compared. It takes the first run that has a candidate, and there
// the network with the highest RTTs.
func (r *Report) rank(candidates []string) (Comparison, []Cost) {
	for _, run := range r.Runs {
		if !run.WholeJob {
			continue // the acquire alone does not show the cost of a guard
		}
		for _, network := range slices.Backward(run.Comparisons) {
			ranked := slices.DeleteFunc(slices.Clone(network.Costs), func(c Cost) bool {
				return c.Diff == nil || !slices.Contains(candidates, c.Path)
			})
			if len(ranked) > 0 {
				slices.SortStableFunc(ranked, func(a, b Cost) int { return cmp.Compare(a.Diff.NS, b.Diff.NS) })
				if len(r.ledgers()) > 1 {
					network.Title += ", " + run.ledger
				}
				return network, ranked
			}
		}
	}
	return Comparison{}, nil
}

// cheapest returns the first of the ranked paths, and those whose interval overlaps its own.
func cheapest(network Comparison, ranked []Cost, candidates []string) (paths, reasons []string) {
	for _, c := range analysis.Cheapest(ranked, func(c Cost) results.Cost { return c.measured }) {
		paths = append(paths, c.Path)
	}
	var costs, unresolved []string
	unranked := slices.Clone(candidates)
	for _, c := range ranked {
		if c.Path != network.Costs[0].Path && c.Diff.LowNS <= 0 && c.Diff.HighNS >= 0 {
			unresolved = append(unresolved, c.Path)
		}
		costs = append(costs, c.Path+" "+c.Text)
		unranked = slices.DeleteFunc(unranked, func(path string) bool { return path == c.Path })
	}
	reason := fmt.Sprintf("Job P50 against %s (%s): %s.", network.Costs[0].Path, network.Title, strings.Join(costs, "; "))
	if len(unresolved) > 0 {
		reason += " The cost of " + text.List(unresolved, "and") + " is not resolved: the interval includes zero."
	}
	if len(paths) > 1 {
		reason += " The intervals of the recommended paths overlap."
	}
	reasons = []string{reason}
	if len(unranked) > 0 {
		reasons = append(reasons, "Also correct in every fault class, but not measured under these conditions: "+
			strings.Join(unranked, ", ")+".")
	}
	return paths, reasons
}

// evidence describes what a recommended path is, what it went through, and what it needs.
func (r *Report) evidence(p Path) string {
	s := p.Path
	if p.Summary != "" {
		s += ": " + p.Summary + ". It"
	}
	s += fmt.Sprintf(" charged no order twice in %s, which cover every fault class that applies.",
		units.Count(p.Trials, "trial"))
	if p.SchemaChange != "" {
		s += " Schema change: " + p.SchemaChange + "."
	}
	for _, b := range r.Blockages {
		if b.Cause.NeedsOperator() && slices.Contains(b.Paths, p.Path) {
			s += " But " + text.BlockageCause(b) + "."
		}
	}
	return s
}

// adviseOutside recommends the paths that neither charged nor recorded an order twice.
func (r *Report) adviseOutside() Recommendation {
	const condition = "If the effect is outside it, such as a call to a payment provider: "
	a := Recommendation{Paths: r.names(func(p Path) bool { return p.Prevents(results.ChargedTwice, results.RecordedTwice) })}
	if a.Lead = condition + "use " + text.List(a.Paths, "or") + "."; a.Paths == nil {
		a.Lead = condition + "these results support no path. Try conditional:provider-key=yes."
	}
	return a
}
