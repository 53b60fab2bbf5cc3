package text

import (
	"fmt"
	"math"
	"slices"

	"lockcost/results"
	"lockcost/results/analysis"
	"lockcost/results/units"
)

// Notes returns the sentences below the summary table, warnings first. They say only what may
// change the reader's decision, and leave the rest to WriteDetails.
func Notes(r *results.Record) []string {
	notes := append(Warnings(r), Clients(r.Environment)...)
	if r.Plan.Keys > 0 {
		return nonEmpty(append(notes, hotKeyNotes(r)...))
	}
	return nonEmpty(append(notes, Differences(r), extraWork(r), JoinNonEmpty(" ", ranking(r), syncHint(r)), legend(r)))
}

// ranking returns a sentence that names the remedies that are among the cheapest in every comparison, or "" if the
// results allow no ranking.
func ranking(r *results.Record) string {
	if r.Plan.Effect != results.EffectCharge {
		return "There was no ledger, so only the locks were measured and the paths are not ranked."
	}
	var cheapest []string
	ranked := 0
	for _, c := range results.Comparisons(r.Paths) {
		if !c.Paths[0].Measures(results.SpanJob) {
			continue
		}
		here := names(analysis.CheapestRemedies(c))
		if len(here) == 0 {
			return ""
		}
		ranked++
		if ranked == 1 {
			cheapest = here
		}
		cheapest = slices.DeleteFunc(cheapest, func(name string) bool { return !slices.Contains(here, name) })
	}
	switch {
	case ranked == 0:
		return ""
	case len(cheapest) == 0:
		return "Which remedy is the cheapest depends on the network."
	}
	return "The cheapest remedy at P50 is " + List(cheapest, "or") + limitOf(cheapest) + "."
}

// limitOf returns a caveat if idempotent is among the cheapest remedies, so that a reader does not think that it
// prevents a second payment.
func limitOf(cheapest []string) string {
	const limit = "stops a second record but not a second payment"
	switch {
	case !slices.Contains(cheapest, "idempotent"):
		return ""
	case len(cheapest) == 1:
		return ", which " + limit
	}
	return "; idempotent " + limit
}

// syncHint suggests --ledger-sync if the ledger did not sync, which hides the cost of a commit.
func syncHint(r *results.Record) string {
	if r.Plan.LedgerSync || r.Plan.Env == "external" || ledgerCommits(r.Paths) != "not synced" {
		return ""
	}
	return "Use --ledger-sync to measure with fsync too."
}

// extraWork returns a sentence that lists the round trips and commits that each path adds to the baseline. They
// are the same on every network, and unlike the latencies they carry over to any other system.
func extraWork(r *results.Record) string {
	tables := results.Tables(r.Paths)
	if len(tables) == 0 {
		return ""
	}
	c := tables[0].Job
	var clauses []string
	for _, p := range c.Subjects() {
		if extra := ExtraWork(*p, *c.Baseline()); extra != "" {
			clauses = append(clauses, p.Name()+" "+extra)
		}
	}
	if clauses == nil {
		return ""
	}
	sentence := "In each job, " + List(clauses, "and") + "."
	if r.Plan.Env == "external" && c.Effect == results.EffectCharge {
		sentence += " Commits are not counted on your ledger."
	}
	return sentence
}

// ExtraWork describes the round trips and commits by which a job of p differs from one of base, such as "adds 1
// ledger round trip and 1 commit". It returns "" if no difference was counted.
func ExtraWork(p, base results.Path) string {
	var more, fewer []string
	add := func(noun string, n, baseline *float64) {
		if n == nil || baseline == nil {
			return
		}
		if extra := int(math.Round(*n - *baseline)); extra > 0 {
			more = append(more, units.Count(extra, noun))
		} else if extra < 0 {
			fewer = append(fewer, units.Count(-extra, noun))
		}
	}
	a, b := analysis.WorkOf(p), analysis.WorkOf(base)
	add("Redis round trip", a.RedisRoundTrips, b.RedisRoundTrips)
	add("replica round trip", a.ReplicaRoundTrips, b.ReplicaRoundTrips)
	add("ledger round trip", a.LedgerRoundTrips, b.LedgerRoundTrips)
	add("commit", a.Commits, b.Commits)
	return JoinNonEmpty(" but ", clause("adds", more), clause("saves", fewer))
}

// ledgerCommits returns how the ledger made its commits, such as "synced" or "not synced", or "" without a ledger.
func ledgerCommits(paths []results.Path) string {
	for _, p := range paths {
		if p.Durability != nil && p.Durability.Ledger != "" {
			return p.Durability.Ledger
		}
	}
	return ""
}

// legend explains the notation that the table uses.
func legend(r *results.Record) string {
	const rangeLegend = "Ranges and \"less than\" are 95 % confidence intervals."
	var baseline, control, ranges, few, lower, upper string
	for _, p := range r.Paths {
		if p.Path == "ping" {
			control = "ping takes no lock."
		}
		for _, c := range summaryColumns(r) {
			cost, latency := p.Cost[c.span][c.at], p.Summary[c.span][c.at]
			switch {
			case !c.shows(&p):
			case !c.cost && latency.LowerBound:
				lower = "≥ marks a lower bound, due to timeouts or a growing backlog."
			case !c.cost && latency.Uncertain():
				ranges = rangeLegend
			case !c.cost && latency.Bound() == results.UpperBound:
				upper = "≤ marks a value that a stall of the load generator may have raised."
			case !c.cost || cost.Rounds == 0:
			case cost.Interval == nil:
				few = fmt.Sprintf("It takes %d rounds to resolve a difference.", results.MinRounds)
			default:
				baseline, ranges = "The baseline is "+BaselineName(r)+".", rangeLegend
			}
		}
	}
	return JoinNonEmpty(" ", baseline, control, ranges, few, lower, upper)
}
