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
	var table string
	for _, p := range network.Acquire.Subjects() {
		acquire := p.Summary[results.SpanAcquire]
		cells := []string{
			Code(p.Name()), QuoteLatency(acquire[results.P50]).String(), QuoteLatency(acquire[results.P99]).String(), "", "", "",
		}
		if p.Cost != nil {
			cells[3] = Bold(Cost(p.Cost[results.SpanAcquire][results.P99]))
			cells[4] = Cost(network.Job.Find(p.Name()).Cost[results.SpanJob][results.P50])
			cells[5] = Cost(network.Synced.Find(p.Name()).Cost[results.SpanJob][results.P50])
		}
		table += "| " + strings.Join(cells, " | ") + " |\n"
	}
	resultstest.Table(t, "../../README.md", table)
}
