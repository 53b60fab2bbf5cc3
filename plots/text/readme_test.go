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
	level := func(p *results.Path, span results.SpanName, at results.Percentile) string {
		return Latency(p.Summary[span][at])
	}
	cost := func(p *results.Path, span results.SpanName, at results.Percentile) string {
		if p == nil || p.Cost == nil {
			return ""
		}
		return Cost(p.Cost[span][at])
	}
	var table string
	for _, job := range network.Job.Paths {
		acquire := network.Acquire.Find(job.Name())
		cells := []string{
			Code(job.Name()),
			level(acquire, results.SpanAcquire, results.P50), level(acquire, results.SpanAcquire, results.P99),
			level(job, results.SpanJob, results.P50), cost(acquire, results.SpanAcquire, results.P99),
			cost(job, results.SpanJob, results.P50), cost(job, results.SpanJob, results.P99),
			cost(network.Synced.Find(job.Name()), results.SpanJob, results.P50),
		}
		table += "| " + strings.Join(cells, " | ") + " |\n"
	}
	resultstest.Table(t, "../../README.md", table)
}
