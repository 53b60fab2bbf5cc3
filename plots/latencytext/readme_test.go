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
	"lockcost/results/units"
)

// roughCost quotes a cost with two significant digits, because a P99 varies too much from run to run for a third.
func roughCost(c latency.Cost) string {
	q := QuoteCost(c)
	if c.Resolved() {
		q.Value = units.Millis(c.DiffNS, 2)
	}
	return q.String()
}

func TestREADME_CostTable(t *testing.T) {
	record := resultstest.Reference[latency.Record](t, "charge/run.json")
	network := latency.Tables(record.Entries)[0]
	var table string
	for _, e := range network.Acquire.Subjects() {
		var median, added, job, work string
		if e.Cost != nil {
			median = text.Bold(Cost(e.Cost[latency.SpanAcquire][results.P50]))
			added = roughCost(e.Cost[latency.SpanAcquire][results.P99])
			job = Cost(network.Synced.Find(e.Name()).Cost[latency.SpanJob][results.P50])
			extra := ExtraWork(*network.Job.Find(e.Name()), *network.Job.Baseline())
			work = cmp.Or(strings.TrimPrefix(extra, "adds "), "no round trip or commit")
		}
		label := text.LabelOf(e.Name(), record.Plan.Form(e.Name()), record.Plan.Wait())
		acquire := e.Summary[latency.SpanAcquire]
		table += fmt.Sprintf("| %s (%s) | %s | %s ms | %s | %s | %s | %s |\n", label.Name, text.Code(e.Name()),
			QuoteLatency(acquire[results.P50]), units.Millis(acquire[results.P99].ValueNS, 2),
			median, added, job, work)
	}
	resultstest.Table(t, "../../README.md", table)
}

func TestREADME_ReconnectionTable(t *testing.T) {
	var states []latency.Comparison
	for _, file := range []string{"shared/run.json", "reconnected/run.json"} {
		states = append(states, latency.Tables(resultstest.Reference[latency.Record](t, file).Entries)[0].Acquire)
	}
	var table string
	for _, row := range []struct{ label, path string }{
		{"after the reply, on a pool", "setnx-then-wait"},
		{"in a pipeline, on a pool", "setnx-wait"},
		{"after the reply, on two shared connections", "setnx-then-wait:pool=shared"},
	} {
		table += "| " + row.label
		for _, state := range states {
			p99 := state.Find(row.path).Summary[latency.SpanAcquire][results.P99]
			table += fmt.Sprintf(" | %s ms", units.Millis(p99.ValueNS, 2))
		}
		table += " |\n"
	}
	resultstest.Table(t, "../../README.md", table)
}
