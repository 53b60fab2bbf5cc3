package text

import (
	"os"
	"strings"
	"testing"

	"lockcost/results"
	"lockcost/results/resultstest"
)

func TestREADME_CostTable(t *testing.T) {
	record := resultstest.Reference[results.Record](t, "charge/run.json")
	readme, err := os.ReadFile("../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	comparisons := results.Comparisons(record.Paths)
	network, synced := comparisons[0], comparisons[len(comparisons)-1]
	job := func(p *results.Path) string {
		if p.Cost == nil {
			return Latency(p.Summary[results.SpanJob][results.P50])
		}
		return Cost(p.Cost[results.SpanJob][results.P50])
	}
	var table string
	for i, p := range network.Paths {
		acquire := p.Summary[results.SpanAcquire]
		cells := []string{
			Code(p.Name()), Latency(acquire[results.P50]), Latency(acquire[results.P99]), job(p), job(synced.Paths[i]),
		}
		table += "| " + strings.Join(cells, " | ") + " |\n"
	}
	if !strings.Contains(string(readme), table) {
		t.Errorf("README.md lacks the table of the reference run:\n%s", table)
	}
}
