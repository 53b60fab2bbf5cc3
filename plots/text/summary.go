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

// WriteSummary writes the latencies and costs of a summarized record, with what a
// reader must know to trust them. That of make plots fits in 30 lines of 100
// columns.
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
		rounds = min(rounds, c.Rounds())
	}
	planned := units.Count(r.Plan.Rounds, "round")
	if rounds < r.Plan.Rounds {
		planned = fmt.Sprintf("%d of %s", rounds, planned)
	}
	if r.Plan.CallsProvider {
		parts = append(parts, "every job calls the payment provider")
	}
	parts = append(parts, r.Environment.TLS, planned+contention(r.Plan), r.Plan.Drivers())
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
	cost bool
}

// summaryColumns omits the difference in job P99, which rare stalls decide. It is
// in the details and in summary.csv.
var summaryColumns = []column{
	{results.SpanAcquire, results.P50, false}, {results.SpanAcquire, results.P99, false},
	{results.SpanJob, results.P50, false}, {results.SpanJob, results.P99, false},
	{results.SpanAcquire, results.P50, true}, {results.SpanAcquire, results.P99, true},
	{results.SpanJob, results.P50, true},
}

func (c column) cell(p results.Path) string {
	switch {
	case !p.Measures(c.span), c.cost && p.Cost == nil:
		return ""
	case c.cost:
		return Cost(p.Cost[c.span][c.at])
	}
	return Latency(p.Summary[c.span][c.at])
}

// summaryTable returns one table with a heading for each network.
func summaryTable(r *results.Record) []string {
	rows := [][]string{{""}, {""}}
	var columns []column
	for _, c := range summaryColumns {
		if !slices.ContainsFunc(r.Paths, func(p results.Path) bool { return c.cell(p) != "" }) {
			continue
		}
		columns = append(columns, c)
		top, bottom := string(c.span), c.at.Title()
		if c.cost {
			top, bottom = top+" "+bottom, "vs "+baselineHeader(r)
		}
		rows[0] = append(rows[0], top)
		rows[1] = append(rows[1], bottom)
	}
	return pathTable(r, rows, func(p results.Path) (cells []string) {
		for _, column := range columns {
			cells = append(cells, column.cell(p))
		}
		return cells
	})
}

// clientTable splits the acquire of lock clients into its parts. It returns nil if
// there are none.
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
