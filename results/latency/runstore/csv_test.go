package runstore

import (
	"encoding/csv"
	"slices"
	"strings"
	"testing"

	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/results/resultstest"
)

func TestCSVRow_Bound(t *testing.T) {
	for want, measured := range map[string]latency.Latency{
		"":      {ValueNS: 100, LowNS: 90},
		"upper": {ValueNS: 100, LowNS: 89},
		"lower": {ValueNS: 100, LowNS: 100, LowerBound: true},
	} {
		e := resultstest.Entry("setnx")
		e.Summary = map[latency.SpanName]map[results.Percentile]latency.Latency{latency.SpanJob: {results.P99: measured}}
		if row := csvRow(analysis.Row{Entry: &e}, latency.SpanJob, results.P99); row[len(row)-1] != want {
			t.Errorf("%+v: got row %q, want bound %q", measured, row, want)
		}
	}
}

// The files must lack the numbers of the job's P99 that the summary withholds.
func TestFiles_Withhold(t *testing.T) {
	for name, c := range map[string]struct {
		change      func(base, remedy *latency.Entry, round int)
		value, cost bool
	}{
		"nothing": {func(_, _ *latency.Entry, _ int) {}, true, true},
		"the path fails": {func(_, e *latency.Entry, i int) {
			e.Rounds[i].Errors = map[string]int64{"redis-oom": 20}
		}, true, false},
		"the baseline is not audited": {func(e, _ *latency.Entry, i int) { e.Rounds[i].AuditFailure = "gone" }, true, false},
		"a busy machine":              {func(e, _ *latency.Entry, i int) { e.Rounds[i].DisturbedRatio = 1 }, false, false},
		"the tail of the disk": {func(a, b *latency.Entry, _ int) {
			a.LedgerSync, b.LedgerSync = true, true
		}, false, false},
	} {
		r := &latency.Record{Entries: []latency.Entry{
			resultstest.Entry("setnx", slices.Repeat([]int64{100}, 6)...),
			resultstest.Entry("fencing", slices.Repeat([]int64{300}, 6)...),
		}}
		for i := range 6 {
			c.change(&r.Entries[0], &r.Entries[1], i)
		}
		var table strings.Builder
		if err := analysis.SummarizeRecord(r); err != nil || WriteCSV(&table, r) != nil {
			t.Fatal(name, err)
		}
		rows, _ := csv.NewReader(strings.NewReader(table.String())).ReadAll()
		p99 := rows[len(rows)-2]
		if value, cost := p99[7] != "", p99[8]+p99[9]+p99[10] != ""; value != c.value || cost != c.cost {
			t.Errorf("%s: got the row %q, want a value: %t, and a cost: %t", name, p99, c.value, c.cost)
		}
		_, lines, found := strings.Cut(benchText(t, r), "BenchmarkCharge/path=fencing")
		if !found || strings.Contains(lines, "p99-ns") != c.value {
			t.Errorf("%s: got the benchmark %q, want a P99: %t", name, lines, c.value)
		}
	}
}
