package runstore

import (
	"cmp"
	"encoding/csv"
	"fmt"
	"io"
	"slices"
	"strings"

	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/results/stats"
)

// WriteCSV writes summary.csv for a summarized record: one row for each path, network,
// metric and percentile that was measured. A value that is unknown or withheld is empty, and so is a
// difference that is not resolved.
func WriteCSV(w io.Writer, r *latency.Record) error {
	rows := [][]string{{
		"path", "rate_per_s", "replica_rtt_ns", "ledger_rtt_ns", "client_rtt_ns", "metric", "percentile",
		"value_ns", "diff_ns", "diff_low_ns", "diff_high_ns", "ops", "errors", "value_low_ns", "value_high_ns", "bound",
	}}
	for _, e := range analysis.Rows(r.Entries) {
		metrics := latency.Metrics
		if r.Plan.Keys > 0 {
			metrics = append(slices.Clip(metrics), latency.SpanKeyWait)
		}
		for _, span := range metrics {
			if !e.Measures(span) {
				continue
			}
			for _, at := range []results.Percentile{results.P50, results.P99, results.P999} {
				rows = append(rows, csvRow(e, span, at))
			}
		}
	}
	return csv.NewWriter(w).WriteAll(rows)
}

func csvRow(e analysis.Row, span latency.SpanName, at results.Percentile) []string {
	optional := func(n int64, known bool) string {
		if !known {
			return ""
		}
		return fmt.Sprint(n)
	}
	cell := e.Cell(span, at)
	measured, cost := cell.Latency, cell.Cost
	level, diff := cmp.Or(measured.Interval, &stats.Interval{}), cmp.Or(cost.Interval, &stats.Interval{})
	failed, offered := analysis.Failures(*e.Entry, span)
	metric := string(span)
	if e.LedgerSync { // its network also has rows without synced commits
		metric += "_synced"
	}
	if e.LedgerReplicaRTTNS > 0 {
		metric += "_replicated"
	}
	if e.ReplicaNagle { // a sweep has the same RTTs without it
		metric += "_nagle"
	}
	return []string{
		e.Name(), formatFloat(e.RateOf(span)),
		fmt.Sprint(e.ReplicaRTTNS), fmt.Sprint(e.LedgerRTTNS), fmt.Sprint(e.ClientRTTNS),
		metric, strings.ToLower(at.Title()),
		optional(measured.ValueNS, measured.Samples > 0), optional(cost.DiffNS, cost.Resolved()),
		optional(diff.LowNS, cost.Interval != nil), optional(diff.HighNS, cost.Interval != nil),
		fmt.Sprint(offered), fmt.Sprint(failed),
		optional(level.LowNS, measured.Interval != nil), optional(level.HighNS, measured.Interval != nil),
		string(measured.Bound()),
	}
}
