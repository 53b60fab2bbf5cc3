// Package latencytext puts the record of a run or a sweep into words and tables. Start at WriteSummary.
package latencytext

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"lockcost/plots/text"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/results/units"
)

// WriteSummary writes the latencies and costs of a summarized record, with what a reader must know to
// trust them. The summary of make plots fits in 100 columns.
func WriteSummary(w io.Writer, r *latency.Record) error {
	var lines []string
	for _, lead := range anomalySection(r.Anomalies, r.Environment).Lead {
		lines = append(append(lines, text.Wrap("", "  ", lead)...), "")
	}
	for _, line := range text.NonEmpty([]string{servers(r), load(r)}) {
		lines = append(lines, text.Wrap("", "", line)...)
	}
	lines = append(lines, "")
	if r.Plan.Keys > 0 {
		lines = append(lines, hotKeyTables(r)...)
	} else {
		lines = slices.Concat(lines, summaryTable(r), clientTable(r))
	}
	lines = append(lines, "")
	for _, note := range Notes(r) {
		lines = append(lines, text.Wrap("", "  ", note)...)
	}
	_, err := fmt.Fprintln(w, strings.Join(lines, "\n"))
	return err
}

// servers names the Redis and the ledger of a record.
func servers(r *latency.Record) string {
	var parts []string
	seen := map[results.Role]bool{}
	for _, s := range r.Environment.Servers {
		version, _, _ := strings.Cut(strings.ReplaceAll(s.Version, "-", " "), " ")
		role := results.RoleOf(s.Name)
		switch {
		case seen[role]:
		case role == results.RolePrimary:
			parts = append(parts, s.Kind+" "+cmp.Or(version, "(version unknown)")+replication(r))
		case role == results.RoleLedger:
			ledger := s.Kind + " " + version
			if commits := ledgerCommits(r.Entries); commits != "" {
				ledger += ", commits " + commits
			}
			parts = append(parts, text.JoinNonEmpty(", ", ledger, commitWait(r.Environment)))
		}
		seen[role] = true
	}
	return strings.Join(parts, " · ")
}

// Headline names what all comparisons of a record share: servers, rounds and CPUs.
func Headline(r *latency.Record) string { return text.JoinNonEmpty(" · ", servers(r), load(r)) }

// load is the part of the Headline that follows the servers.
func load(r *latency.Record) string {
	var parts []string
	rounds := r.Plan.Rounds
	for _, c := range latency.Comparisons(r.Entries) {
		if !c.Discarded() {
			rounds = min(rounds, c.Rounds())
		}
	}
	planned := units.Count(r.Plan.Rounds, "round")
	if rounds < r.Plan.Rounds {
		planned = fmt.Sprintf("%d of %s", rounds, planned)
	}
	if r.Plan.CallsProvider {
		parts = append(parts, "every job calls the payment provider")
	}
	parts = append(parts, r.Environment.TLS, planned+contention(r.Plan), arrivals(r.Plan), pools(r.Plan),
		r.Plan.Distribution())
	if r.Environment.CPUs > 0 {
		parts = append(parts, units.Count(r.Environment.CPUs, "CPU"))
	}
	return text.JoinNonEmpty(" · ", parts...)
}

// arrivals says how the start times of the jobs were spaced, or returns "" if the plan does not say.
func arrivals(plan latency.Plan) string {
	switch plan.Arrivals {
	case "constant":
		return "evenly spaced arrivals"
	case "poisson":
		return "random arrivals"
	}
	return ""
}

// replication describes the topology, as a suffix to the Redis version.
func replication(r *latency.Record) string {
	shards, replicas := r.Environment.ClusterShards, r.Plan.Replicas
	switch {
	case shards > 0 && replicas == nil:
		return fmt.Sprintf(" Cluster, %s, replicas unknown", units.Count(shards, "shard"))
	case shards > 0:
		return fmt.Sprintf(" Cluster, %s with %s each", units.Count(shards, "shard"), units.Count(*replicas, "replica"))
	case replicas == nil:
		return ", role and replicas unknown"
	}
	return " with " + units.Count(*replicas, "replica")
}

// A metricGroup is a part of the summary's table: one metric of the paths of one comparison.
type metricGroup struct {
	latency.Comparison
	metric latency.SpanName
	plan   latency.Plan
	state  string // of the replica, if the network was measured in both
}

// metricGroups returns the acquire and the job in each state of the replica, and the job with synced commits, of each
// network, as far as they were measured. Only the acquire has the control.
func metricGroups(r *latency.Record) (groups []metricGroup) {
	for _, t := range latency.Tables(r.Entries) {
		before := BeforeReconnection(t)
		for _, g := range []metricGroup{
			{t.Acquire, latency.SpanAcquire, r.Plan, before}, {t.Reconnected, latency.SpanAcquire, r.Plan, AfterReconnection},
			{t.Job, latency.SpanJob, r.Plan, before}, {t.Reconnected, latency.SpanJob, r.Plan, AfterReconnection},
			{t.Synced, latency.SpanJob, r.Plan, before},
		} {
			g.Entries = slices.DeleteFunc(slices.Clone(g.Entries), func(e *latency.Entry) bool {
				return !e.Measures(g.metric) || e.Control && g.metric == latency.SpanJob
			})
			if len(g.Entries) > 0 {
				groups = append(groups, g)
			}
		}
	}
	return groups
}

// heading names the state of the replica in place of the network, if there are two.
func (g metricGroup) heading() string {
	rate := g.RateOf(g.metric)
	heading := fmt.Sprintf("%s at %s%s, %s", g.metric, perSecond(rate), amongLocks(rate, g.RatePerS),
		cmp.Or(g.state, Network(g.plan, g.Network)))
	if g.LedgerSync {
		heading += ", commits synced"
	} else if g.plan.Halved(g.Conditions) && (g.metric == latency.SpanJob || g.RatePerS < g.plan.RatePerS) {
		heading += fmt.Sprintf(" (lowered from %s)", perSecond(cmp.Or(g.plan.JobRatePerS, g.plan.RatePerS)))
	}
	return heading
}

// summaryColumns says which columns the summary's table has besides the names and the percentiles.
type summaryColumns struct{ costs, failed bool }

func (c summaryColumns) row(name string, levels, costs [2]string, failed string) []string {
	row := []string{name, levels[0], levels[1]}
	if c.costs {
		row = append(row, costs[:]...)
	}
	if c.failed {
		row = append(row, failed)
	}
	return row
}

func (c summaryColumns) header() [][]string {
	return [][]string{c.row("in ms", [2]string{"P50", "P99"}, [2]string{"added to P50", "added to P99"}, "failed")}
}

// row returns the name of a path, its P50 and P99, what it adds to them, and the share of its operations that failed.
func (g metricGroup) row(e *latency.Entry, columns summaryColumns) []string {
	var levels, costs [2]string
	for i, at := range []results.Percentile{results.P50, results.P99} {
		if g.LedgerSync && at.InTail() { // that tail is the disk's, and the rounds are too short for it
			break
		}
		levels[i] = QuoteLatency(e.Summary[g.metric][at]).Cell()
		if e.Cost != nil {
			costs[i] = QuoteAdded(g.Comparison, e, g.metric, at).Cell()
		}
	}
	return columns.row(rowName(g.plan, e, g.metric), levels, costs, units.Percent(analysis.FailedRatio(*e, g.metric)))
}

// Comparable reports whether neither a path nor the baseline of its comparison has a problem in a percentile.
func Comparable(c latency.Comparison, e *latency.Entry, metric latency.SpanName, at results.Percentile) bool {
	return analysis.ProblemAt(*e, metric, at) == nil && analysis.ProblemAt(*c.Baseline(), metric, at) == nil
}

// QuoteAdded quotes what a path adds to a percentile of the baseline. If they are not Comparable, a word says why.
func QuoteAdded(c latency.Comparison, e *latency.Entry, metric latency.SpanName, at results.Percentile) Quote {
	own := analysis.ProblemAt(*e, metric, at)
	switch problem := cmp.Or(own, analysis.ProblemAt(*c.Baseline(), metric, at)); {
	case problem == nil:
	case problem.Kind == analysis.BusyServers:
		return Quote{Value: "servers too busy"}
	case own != nil:
		return Quote{Value: ProblemWord(own)}
	default:
		return Quote{Value: "inconclusive"}
	}
	return QuoteCost(e.Cost[metric][at])
}

// chooseColumns includes the costs only if paths are compared. It leaves out the failures if there are none, and the
// costs leave no room for them.
func chooseColumns(r *latency.Record) summaryColumns {
	if !slices.ContainsFunc(r.Entries, func(e latency.Entry) bool { return e.Cost != nil }) {
		return summaryColumns{failed: true}
	}
	all := summaryColumns{costs: true, failed: true}
	rows := all.header()
	for _, g := range metricGroups(r) {
		for _, e := range g.Entries {
			if analysis.FailedRatio(*e, g.metric) > 0 {
				return all
			}
			rows = append(rows, g.row(e, all))
		}
	}
	return summaryColumns{costs: true, failed: text.FitsTerminal(rows)}
}

// summaryTable returns the metricGroups as one table.
func summaryTable(r *latency.Record) []string {
	columns := chooseColumns(r)
	var groups []rowGroup
	var named results.Network
	for _, g := range metricGroups(r) {
		if g.state != "" && !g.ReplicaNagle && g.Network != named {
			groups, named = append(groups, rowGroup{heading: Network(r.Plan, g.Network) + ":"}), g.Network
		}
		group := rowGroup{heading: g.heading()}
		for _, e := range g.Entries {
			group.rows = append(group.rows, g.row(e, columns))
		}
		groups = append(groups, group)
	}
	lines := pathTable(columns.header(), groups)
	if !columns.failed {
		lines = append(lines, "No operation failed.")
	}
	return lines
}

// clientTable returns a table that splits the acquire latency of each lock library into its parts. It returns nil
// if no path uses a library.
func clientTable(r *latency.Record) []string {
	rows := [][]string{{"lock client, P50", "lock call", "plain SET", "IPC (included above; twice in a job)"}}
	for _, e := range r.Entries {
		if !e.IsClient() || !e.Measures(latency.SpanAcquire) {
			continue
		}
		row := []string{e.Label()}
		for _, span := range []latency.SpanName{latency.SpanClientCall, latency.SpanClientPlain, latency.SpanClientIPC} {
			row = append(row, Latency(e.Summary[span][results.P50]))
		}
		rows = append(rows, row)
	}
	if len(rows) == 1 {
		return nil
	}
	return append([]string{""}, text.Columns(rows)...)
}

// BaselineName names the path that the others are compared with.
func BaselineName(r *latency.Record) string {
	for _, c := range latency.Comparisons(r.Entries) {
		if base := c.Baseline(); base != nil {
			return base.Name()
		}
	}
	return "baseline"
}
