package runstore

import (
	"testing"

	"lockcost/results"
	"lockcost/results/latency"
)

func TestCSVRow_Bound(t *testing.T) {
	for want, measured := range map[string]latency.Latency{
		"":      {ValueNS: 100, LowNS: 90},
		"upper": {ValueNS: 100, LowNS: 89},
		"lower": {ValueNS: 100, LowNS: 100, LowerBound: true},
	} {
		e := latency.Entry{Summary: map[latency.SpanName]map[results.Percentile]latency.Latency{
			latency.SpanJob: {results.P99: measured},
		}}
		if row := csvRow(e, latency.SpanJob, results.P99); row[len(row)-1] != want {
			t.Errorf("%+v: got row %q, want bound %q", measured, row, want)
		}
	}
}
