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
	for i, path := range comparisons[0].Subjects() {
		cells := []string{Code(path.Name())}
		for _, c := range comparisons {
			p := c.Subjects()[i]
			job := Cost(p.Cost[results.SpanJob][results.P50])
			if p.IsBaseline() {
				job = Latency(p.Summary[results.SpanJob][results.P50])
			}
			acquire := p.Summary[results.SpanAcquire]
			cells = append(cells, Latency(acquire[results.P50]), Latency(acquire[results.P99]), job)
		}
		if row := "| " + strings.Join(cells, " | ") + " |"; !strings.Contains(string(readme), row) {
			t.Errorf("README.md lacks this row of the reference run:\n%s", row)
		}
	}
}
