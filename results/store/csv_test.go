package store

import (
	"testing"

	"lockcost/results"
)

func TestCSVRow_Bound(t *testing.T) {
	for want, latency := range map[string]results.Latency{
		"":      {ValueNS: 100, LowNS: 90},
		"upper": {ValueNS: 100, LowNS: 89},
		"lower": {ValueNS: 100, LowNS: 100, LowerBound: true},
	} {
		p := results.Path{Summary: map[results.SpanName]map[results.Percentile]results.Latency{
			results.SpanJob: {results.P99: latency},
		}}
		if row := csvRow(p, results.SpanJob, results.P99); row[len(row)-1] != want {
			t.Errorf("%+v: got row %q, want bound %q", latency, row, want)
		}
	}
}
