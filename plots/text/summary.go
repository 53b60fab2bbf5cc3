package text

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"lockcost/results"
	"lockcost/results/analysis"
	"lockcost/results/units"
)

// WriteSummary writes the latencies and costs of a summarized record, with what a reader must know to
// trust them. The summary of make plots fits in 100 columns.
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
	span results.SpanName
	at   results.Percentile
	cost bool // it holds differences from the baseline instead of totals
}

// summaryColumns returns the columns of the summary. The last is a cost at P50, which resolves far smaller
// differences than a P99 can.
func summaryColumns(r *results.Record) []column {
	acquire, job := results.SpanAcquire, results.SpanJob
	if r.Plan.Effect != results.EffectCharge {
		return []column{
			{acquire, results.P50, false}, {acquire, results.P99, false},
			{acquire, results.P99, true}, {acquire, results.P50, true},
		}
	}
	return []column{
		{acquire, results.P50, false}, {acquire, results.P99, false}, {job, results.P50, false}, {job, results.P99, false},
		{acquire, results.P99, true}, {job, results.P99, true}, {job, results.P50, true},
	}
}

func (c column) cell(t results.Table, name string) string {
	switch p := t.Of(c.span).Find(name); {
	case p == nil || !c.shows(p):
		return ""
	case !c.cost:
		return LatencyMillis(p.Summary[c.span][c.at], c.at)
	case p.Cost == nil:
		return ""
	case Incomparable(t, p, c.span):
		return inconclusive
	default:
		return CostMillis(p.Cost[c.span][c.at])
	}
}

// shows reports whether the column has a value of a path. With synced commits, the tail is that of the disk, and the
// rounds are too short for it.
func (c column) shows(p *results.Path) bool {
	return p.Measures(c.span) && (!p.LedgerSync || c.at == results.P50)
}

// Incomparable reports whether the result of a path, or that of its baseline, is too doubtful to compare them.
func Incomparable(t results.Table, p *results.Path, metric results.SpanName) bool {
	return analysis.Problem(*p, metric)+analysis.Problem(*t.Of(metric).Baseline(), metric) != ""
}

func (c column) header() (top, bottom string) {
	if c.cost {
		return "added to", string(c.span) + " " + c.at.Title()
	}
	return string(c.span), c.at.Title()
}

// CostTables returns the tables of the summary, which are those of the networks and then those with synced commits.
// The latter have no acquire, and leave out the control.
func CostTables(r *results.Record) []results.Table {
	tables := results.Tables(r.Paths)
	for _, t := range tables {
		if t.Synced.Paths != nil {
			t.Synced.Paths = t.Synced.Subjects()
			tables = append(tables, results.Table{Job: t.Synced})
		}
	}
	return tables
}

// summaryTable returns the CostTables as one, with a heading for each.
func summaryTable(r *results.Record) []string {
	tables := CostTables(r)
	columns := slices.DeleteFunc(summaryColumns(r), func(c column) bool {
		return !slices.ContainsFunc(tables, func(t results.Table) bool {
			return slices.ContainsFunc(t.Job.Paths, func(p *results.Path) bool { return c.cell(t, p.Name()) != "" })
		})
	})
	header := [][]string{{"all times"}, {"in ms"}}
	for _, c := range columns {
		top, bottom := c.header()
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
