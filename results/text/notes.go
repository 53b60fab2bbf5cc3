package text

import (
	"fmt"
	"strings"

	"lockcost/results"
	"lockcost/results/analysis"
	"lockcost/results/units"
)

// Notes returns the sentences below the summary table, warnings first.
func Notes(r *results.Record) []string {
	notes := Warnings(r)
	if analysis.Problems(r.Paths) == "" { // otherwise the warnings need the room
		notes = append(notes, ranking(r), extraWork(r))
	}
	return nonEmpty(append(notes, ledgerSync(r), legend(r)))
}

// ranking names the cheapest remedy of each comparison.
func ranking(r *results.Record) string {
	if r.Plan.Effect != results.EffectCharge {
		return "There was no ledger, so no guard ran and the paths are not ranked."
	}
	var parts []string
	for _, c := range results.Comparisons(r.Paths) {
		cheapest := names(analysis.Cheapest(c))
		if len(cheapest) == 0 {
			continue
		}
		where := Network(r.Plan, c.Network)
		if len(cheapest) > 1 {
			where += "; not resolved from " + List(cheapest[1:], "and")
		}
		parts = append(parts, fmt.Sprintf("%s (%s)", cheapest[0], where))
	}
	if parts == nil {
		return ""
	}
	return "Cheapest job besides setnx: " + strings.Join(parts, "; ") + "."
}

// extraWork lists each path's extra work, which is the same on every network.
func extraWork(r *results.Record) string {
	for _, c := range results.Comparisons(r.Paths) {
		if c.Baseline() == nil || c.Effect != r.Plan.Effect {
			continue
		}
		var parts []string
		for _, p := range c.Subjects() {
			if extra := ExtraWork(*p, *c.Baseline()); extra != "" {
				parts = append(parts, p.Name()+" "+extra)
			}
		}
		if parts != nil {
			return "Extra work: " + strings.Join(parts, "; ") + "."
		}
	}
	return ""
}

// ExtraWork lists the replica and ledger round trips and the commits by which a job of
// p differs from one of base, such as "+1 ledger round trip, +1 commit".
func ExtraWork(p, base results.Path) string {
	var parts []string
	add := func(noun string, n, baseline *int) {
		switch {
		case n == nil || baseline == nil:
		case *n > *baseline:
			parts = append(parts, "+"+units.Count(*n-*baseline, noun))
		case *n < *baseline:
			parts = append(parts, "-"+units.Count(*baseline-*n, noun))
		}
	}
	a, b := analysis.WorkOf(p), analysis.WorkOf(base)
	add("replica round trip", &a.ReplicaRoundTrips, &b.ReplicaRoundTrips)
	add("ledger round trip", a.LedgerRoundTrips, b.LedgerRoundTrips)
	add("commit", a.Commits, b.Commits)
	return strings.Join(parts, ", ")
}

func ledgerSync(r *results.Record) string {
	commits := ledgerCommits(r.Paths)
	if commits == "" {
		return ""
	}
	note := "Ledger commits are " + commits + "."
	if ns := r.Environment.SyncCommitNS; ns > 0 {
		note += fmt.Sprintf(" A sync takes %s on this disk and is not included.", units.Duration(ns))
	}
	return note
}

// ledgerCommits reports whether the ledger synced its commits, or "" without a ledger.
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
	var interval, unresolved, few, lower, upper string
	var excluded float64
	for _, p := range r.Paths {
		if o := analysis.CountOutcomes(&p); !p.Control {
			excluded = max(excluded, o.Ratio(o.Excluded))
		}
		for _, c := range summaryColumns {
			cost, latency := p.Cost[c.span][c.at], p.Summary[c.span][c.at]
			switch {
			case p.Control || !r.Reports(p, c.span):
			case !c.cost && latency.LowerBound:
				lower = "≥: timeouts or a growing backlog."
			case !c.cost && latency.Bound() == results.UpperBound:
				upper = "≤: inflated by driver stalls."
			case !c.cost || cost.Rounds == 0:
			case cost.MarginNS == nil:
				few = fmt.Sprintf("A confidence interval needs %d rounds with enough samples; "+
					"a difference without one may be noise.", results.MinRounds)
			default:
				interval = "Differences: a typical round ± 95 % confidence interval."
				if !cost.Resolved() {
					unresolved = "One that includes zero is not resolved."
				}
			}
		}
	}
	scope := "Percentiles: all operations."
	if excluded > 0 {
		scope = "Percentiles omit up to " + units.Percent(excluded) + " after driver stalls."
	}
	return JoinNonEmpty(" ", scope, interval, unresolved, few, lower, upper)
}
