package text

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"lockcost/results"
	"lockcost/results/units"
)

// WriteSummary writes the latencies and costs of a summarized record, with what a reader must know to
// trust them. The summary of make plots fits in 30 lines of 100 columns.
func WriteSummary(w io.Writer, r *results.Record) error {
	var lines []string
	for _, lead := range anomalySection(r.Anomalies, r.Environment).Lead {
		lines = append(append(lines, Wrap("", "  ", lead)...), "")
	}
	lines = append(append(lines, Wrap("", "", Headline(r))...), "")
	if r.Plan.Keys > 0 {
		lines = append(lines, hotKeyTables(r)...)
	} else {
		lines = slices.Concat(lines, summaryTable(r), clientTable(r))
	}
	lines = append(lines, "")
	for _, note := range Notes(r) {
		lines = append(lines, Wrap("", "  ", note)...)
	}
	_, err := fmt.Fprintln(w, strings.Join(lines, "\n"))
	return err
}

// Headline names what all comparisons of a record share: servers, rounds and CPUs.
func Headline(r *results.Record) string {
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
			if commits := ledgerCommits(r.Paths); commits != "" {
				ledger += ", commits " + commits
			}
			parts = append(parts, ledger)
		}
		seen[role] = true
	}
	rounds := r.Plan.Rounds
	for _, c := range results.Comparisons(r.Paths) {
		if !c.Superseded() {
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
	parts = append(parts, r.Environment.TLS, planned+contention(r.Plan), r.Plan.Distribution())
	if r.Environment.CPUs > 0 {
		parts = append(parts, units.Count(r.Environment.CPUs, "CPU"))
	}
	return JoinNonEmpty(" · ", parts...)
}

// replication describes the topology, as a suffix to the Redis version.
func replication(r *results.Record) string {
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

// column is a column of the summary.
type column struct {
	span   results.SpanName
	at     results.Percentile
	cost   bool
	synced bool
}

// summaryColumns returns the columns of the summary. It omits the difference in job P99, which depends on rare
// stalls. If synced commits were measured, a column for them replaces the difference in acquire P99. Both omitted
// differences are in the details and in summary.csv.
func summaryColumns(r *results.Record) []column {
	acquire, job := results.SpanAcquire, results.SpanJob
	columns := []column{
		{span: acquire, at: results.P50}, {span: acquire, at: results.P99},
		{span: job, at: results.P50}, {span: job, at: results.P99},
		{span: acquire, at: results.P50, cost: true},
	}
	jobCost := column{span: job, at: results.P50, cost: true}
	if r.Plan.LedgerSync {
		return append(columns, jobCost, column{span: job, at: results.P50, cost: true, synced: true})
	}
	return append(columns, column{span: acquire, at: results.P99, cost: true}, jobCost)
}

// path returns the results.Path in t from which this column takes its value for the named path, or nil.
func (c column) path(t results.Table, name string) *results.Path {
	switch {
	case c.synced:
		return t.Synced.Find(name)
	case c.span == results.SpanAcquire:
		return t.Acquire.Find(name)
	}
	return t.Job.Find(name)
}

func (c column) cell(t results.Table, name string) string {
	p := c.path(t, name)
	switch {
	case p == nil || !p.Measures(c.span):
		return ""
	case !c.cost, c.synced && p == t.Synced.Baseline(): // no other column shows the synced baseline
		return Latency(p.Summary[c.span][c.at])
	case p.Cost == nil:
		return ""
	}
	return Cost(p.Cost[c.span][c.at])
}

func (c column) header(r *results.Record, first results.Table) (top, bottom string) {
	switch {
	case c.synced:
		return "job P50, synced", "at " + units.Rate(first.Synced.RatePerS) + " jobs/s"
	case c.cost:
		return string(c.span) + " " + c.at.Title(), "vs " + baselineHeader(r)
	}
	return string(c.span), c.at.Title()
}

// summaryTable returns one table with a heading for each network.
func summaryTable(r *results.Record) []string {
	tables := results.Tables(r.Paths)
	columns := slices.DeleteFunc(summaryColumns(r), func(c column) bool {
		return !slices.ContainsFunc(tables, func(t results.Table) bool {
			return slices.ContainsFunc(t.Job.Paths, func(p *results.Path) bool { return c.cell(t, p.Name()) != "" })
		})
	})
	header := [][]string{{""}, {""}}
	for _, c := range columns {
		top, bottom := c.header(r, tables[0])
		header[0], header[1] = append(header[0], top), append(header[1], bottom)
	}
	var groups []rowGroup
	for _, t := range tables {
		g := rowGroup{heading: Heading(r.Plan, t)}
		for _, p := range t.Job.Paths {
			row := []string{p.Name()}
			for _, c := range columns {
				row = append(row, c.cell(t, p.Name()))
			}
			g.rows = append(g.rows, row)
		}
		groups = append(groups, g)
	}
	return pathTable(header, groups)
}

// clientTable returns a table that splits the acquire latency of each lock library into its parts. It returns nil
// if no path uses a library.
func clientTable(r *results.Record) []string {
	rows := [][]string{{"lock client, P50", "lock call", "plain SET", "IPC (included above; twice in a job)"}}
	for _, p := range r.Paths {
		if !p.IsClient() || !p.Measures(results.SpanAcquire) {
			continue
		}
		row := []string{p.Label()}
		for _, span := range []results.SpanName{results.SpanClientCall, results.SpanClientPlain, results.SpanClientIPC} {
			row = append(row, Latency(p.Summary[span][results.P50]))
		}
		rows = append(rows, row)
	}
	if len(rows) == 1 {
		return nil
	}
	return append([]string{""}, Columns(rows)...)
}

// BaselineName names the path that the others are compared with.
func BaselineName(r *results.Record) string {
	for _, c := range results.Comparisons(r.Paths) {
		if base := c.Baseline(); base != nil {
			return base.Name()
		}
	}
	return "baseline"
}

// baselineHeader is the baseline's name if it fits in the header of a column.
func baselineHeader(r *results.Record) string {
	if name := BaselineName(r); len(name) <= 12 {
		return name
	}
	return "baseline"
}
