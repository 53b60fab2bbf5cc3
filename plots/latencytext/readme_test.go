package latencytext

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"lockcost/plots/text"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/resultstest"
)

func TestREADME_CostTable(t *testing.T) {
	record := resultstest.Reference[latency.Record](t, "charge/run.json")
	network := latency.Tables(record.Paths)[0]
	titles := map[string]string{
		"setnx": "plain SETNX", "setnx-wait": "SETNX + `WAIT 1 100`", "fencing": "fencing token",
		"idempotent": "idempotent insert",
	}
	var table string
	for _, p := range network.Acquire.Subjects() {
		var added, job, work string
		if p.Cost != nil {
			added = text.Bold(Cost(p.Cost[latency.SpanAcquire][results.P99]))
			job = Cost(network.Synced.Find(p.Name()).Cost[latency.SpanJob][results.P50])
			extra := ExtraWork(*network.Job.Find(p.Name()), *network.Job.Baseline())
			work = cmp.Or(strings.TrimPrefix(extra, "adds "), "no round trip or commit")
		}
		acquire := p.Summary[latency.SpanAcquire]
		table += fmt.Sprintf("| %s (%s) | %s | %s | %s | %s | %s |\n", titles[p.Path], text.Code(p.Name()),
			QuoteLatency(acquire[results.P50]), QuoteLatency(acquire[results.P99]), added, job, work)
	}
	resultstest.Table(t, "../../README.md", table)
}
