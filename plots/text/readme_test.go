package text

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"lockcost/results"
	"lockcost/results/resultstest"
)

func TestREADME_CostTable(t *testing.T) {
	record := resultstest.Reference[results.Record](t, "charge/run.json")
	network := results.Tables(record.Paths)[0]
	titles := map[string]string{
		"setnx": "plain SETNX", "setnx-wait": "SETNX + `WAIT 1 100`", "fencing": "fencing token",
		"idempotent": "idempotent insert",
	}
	var table string
	for _, p := range network.Acquire.Subjects() {
		var added, job, work string
		if p.Cost != nil {
			added = Bold(Cost(p.Cost[results.SpanAcquire][results.P99]))
			job = Cost(network.Synced.Find(p.Name()).Cost[results.SpanJob][results.P50])
			extra := ExtraWork(*network.Job.Find(p.Name()), *network.Job.Baseline())
			work = cmp.Or(strings.TrimPrefix(extra, "adds "), "no round trip or commit")
		}
		acquire := p.Summary[results.SpanAcquire]
		table += fmt.Sprintf("| %s (%s) | %s | %s | %s | %s | %s |\n", titles[p.Path], Code(p.Name()),
			QuoteLatency(acquire[results.P50]), QuoteLatency(acquire[results.P99]), added, job, work)
	}
	resultstest.Table(t, "../../README.md", table)
}
