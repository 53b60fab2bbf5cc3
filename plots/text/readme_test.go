package text

import (
	"strings"
	"testing"

	"lockcost/results"
	"lockcost/results/resultstest"
)

func TestREADME_CostTable(t *testing.T) {
	record := resultstest.Reference[results.Record](t, "charge/run.json")
	network := results.Tables(record.Paths)[0]
	acquire, job := results.SpanAcquire, results.SpanJob
	var table string
	for _, p := range network.Job.Paths {
		cells := []string{Code(p.Name())}
		for _, c := range []column{
			{acquire, results.P99, false}, {acquire, results.P99, true}, {job, results.P99, true}, {job, results.P50, true},
		} {
			cells = append(cells, InMillis(c.cell(network, p.Name())))
		}
		table += "| " + strings.Join(cells, " | ") + " |\n"
	}
	resultstest.Table(t, "../../README.md", table)
}
