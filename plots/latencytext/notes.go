package latencytext

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"lockcost/plots/text"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/results/stats"
	"lockcost/results/units"
)

// Notes returns the paragraphs below the summary table. Only an overload comes before the answer. They say only what
// may change the reader's decision, and leave the rest to WriteDetails.
func Notes(r *latency.Record) []string {
	if r.Plan.Keys > 0 {
		return text.NonEmpty(slices.Concat(problemNotes(r), sloNotes(r), Warnings(r), text.Clients(r.Environment),
			hotKeyNotes(r), []string{IntentNote(r)}))
	}
	return text.NonEmpty(slices.Concat(problemNotes(r), []string{answer(r)}, sloNotes(r), Warnings(r),
		text.Clients(r.Environment),
		[]string{Forms(r), text.JoinNonEmpty(" ", extraWork(r), IntentNote(r), ledgerHint(r), legend(r))}))
}

// Forms returns a sentence that says which form of its remedy each measured path is; see text.Forms.
func Forms(r *latency.Record) string {
	measured := slices.DeleteFunc(slices.Clone(r.Plan.Paths), func(name string) bool {
		return !slices.ContainsFunc(r.Entries, func(e latency.Entry) bool { return e.Name() == name })
	})
	return text.Forms(measured, r.Plan.SharedConnection, r.Plan.Wait())
}

// ledgerHint says which cost is hidden because there was no ledger, or because it did not sync.
func ledgerHint(r *latency.Record) string {
	switch {
	case r.Plan.Effect != latency.EffectCharge:
		return "There was no ledger, so only the locks were measured."
	case r.Plan.LedgerSync || r.Plan.External() || ledgerCommits(r.Entries) != "not synced":
		return ""
	}
	return "Use --ledger-sync to include fsync."
}

// extraWork returns a sentence that lists the round trips, commits and calls that each path adds to the baseline.
// They are the same on every network, and unlike the latencies they carry over to any other system.
func extraWork(r *latency.Record) string {
	tables := latency.Tables(r.Entries)
	if len(tables) == 0 {
		return ""
	}
	c := tables[0].Job
	var clauses []string
	for _, e := range c.Subjects() {
		if extra := ExtraWork(*e, *c.Baseline()); extra != "" {
			clauses = append(clauses, e.Name()+" "+extra)
		}
	}
	if clauses == nil {
		return ""
	}
	sentence := "In each job, " + text.List(clauses, "and") + "."
	if r.Plan.External() && c.Effect == latency.EffectCharge {
		sentence += " Commits are not counted on your ledger."
	}
	return sentence
}

// ExtraWork describes the round trips, commits and calls by which a job of e differs from one of base, such as
// "adds 1 ledger round trip and 1 commit". It returns "" if no difference was counted.
func ExtraWork(e, base latency.Entry) string {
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
	a, b := analysis.WorkOf(e), analysis.WorkOf(base)
	add("Redis round trip", a.RedisRoundTrips, b.RedisRoundTrips)
	add("replica round trip", a.ReplicaRoundTrips, b.ReplicaRoundTrips)
	add("ledger round trip", a.LedgerRoundTrips, b.LedgerRoundTrips)
	add("commit", a.Commits, b.Commits)
	add("provider call", a.ProviderCalls, b.ProviderCalls)
	return text.JoinNonEmpty(" but ", clause("adds", more), clause("saves", fewer))
}

// ledgerCommits returns how the ledger made its commits, such as "synced" or "not synced", or "" without a ledger.
func ledgerCommits(entries []latency.Entry) string {
	for _, e := range entries {
		if e.Durability != nil && e.Durability.Ledger != "" {
			return e.Durability.Ledger
		}
	}
	return ""
}

// legend explains the notation that the table uses.
func legend(r *latency.Record) string {
	var cells []string
	for _, g := range metricGroups(r) {
		for _, e := range g.Entries {
			cells = append(cells, g.row(e, summaryColumns{costs: true, failed: true})...)
		}
	}
	table := strings.Join(cells, " ")
	explain := func(sentence string, marks ...string) string {
		if slices.ContainsFunc(marks, func(mark string) bool { return strings.Contains(table, mark) }) {
			return sentence
		}
		return ""
	}
	return text.JoinNonEmpty(" ",
		explain("ping takes no lock.", "ping"),
		explain(`Ranges and "less than" are 95 % confidence intervals.`, "(", "less than"),
		explain(fmt.Sprintf("It takes %d valid rounds to resolve a difference.", stats.MinRounds), "unresolved"),
		explain("≥ marks a lower bound, due to timeouts or a growing backlog.", "≥"),
		explain("≤ marks a value that a stall of the load generator may have raised.", "≤"))
}
