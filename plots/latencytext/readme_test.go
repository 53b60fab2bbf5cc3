package latencytext

import (
	"cmp"
	"fmt"
	"math"
	"strings"
	"testing"

	"lockcost/plots/text"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/resultstest"
)

// roughCost rounds the confidence interval of a cost outward, because a P99 varies more from one machine or day to the
// next than within a run.
func roughCost(c latency.Cost) string {
	low, high := float64(c.Interval.LowNS)/1e6, float64(c.BoundNS())/1e6
	if low < 1 {
		return fmt.Sprintf("less than %g ms", math.Ceil(2*high)/2)
	}
	return fmt.Sprintf("%g to %g ms", math.Floor(low), math.Ceil(high))
}

func TestREADME_CostTable(t *testing.T) {
	record := resultstest.Reference[latency.Record](t, "charge/run.json")
	network := latency.Tables(record.Entries)[0]
	titles := map[string]string{
		"setnx": "plain SETNX", "setnx-wait": "SETNX + `WAIT 1 100`", "fencing": "fencing token",
		"idempotent": "idempotent insert",
	}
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
		acquire := e.Summary[latency.SpanAcquire]
		table += fmt.Sprintf("| %s (%s) | %s | about %g ms | %s | %s | %s | %s |\n", titles[e.Path], text.Code(e.Name()),
			QuoteLatency(acquire[results.P50]), math.Round(float64(acquire[results.P99].ValueNS)/5e5)/2,
			median, added, job, work)
	}
	resultstest.Table(t, "../../README.md", table)
}
