package latencytext

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/results/resultstest"
)

func TestSweep_AfterReconnection(t *testing.T) {
	summarize := func(r *latency.Record) Sweep {
		if err := analysis.SummarizeRecord(r); err != nil {
			t.Fatal(err)
		}
		return Sweep{Record: r}
	}
	without := summarize(resultstest.Sweep())
	for _, test := range []struct {
		tailNS [2]int64 // at 1,000/s and 3,000/s
		rounds int
		want   string
	}{
		{[2]int64{2.95e6, 3.95e6}, 6, "still meets the SLO, with a P99 of 4.0 ms at 3,000/s"},
		{[2]int64{41.5e6, 3.95e6}, 6, "misses the SLO, with a P99 of 42 ms at 1,000/s"}, // a lower rate can be worse
		{[2]int64{2.95e6, 3.95e6}, 2,
			"is not known to meet the SLO, with a P99 of 4.0 ms at 3,000/s, because too few rounds were valid"},
	} {
		r := resultstest.Sweep()
		for i, rate := range r.Plan.Sweep.RatesPerS {
			e := latency.Entry{Path: "setnx-wait", Series: latency.SeriesNagle}
			e.RatePerS, e.Network, e.ReplicaNagle = rate, r.Plan.Networks[0], true
			for number := range test.rounds {
				samples := append(slices.Repeat([]int64{2e6}, 19), test.tailNS[i])
				e.Rounds = append(e.Rounds, resultstest.Round(number, slices.Repeat(samples, 30)...))
			}
			r.Entries = append(r.Entries, e)
		}
		answers := summarize(r).Answers()
		if got := fmt.Sprint(answers[2].Rows); !strings.Contains(got, test.want) {
			t.Errorf("got the limits %s, want %q", got, test.want)
		}
		if got := answers[0].Lead[0]; strings.Contains(got, AfterReconnection) != strings.HasPrefix(test.want, "misses") {
			t.Errorf("got the answer %q for a path that %s", got, test.want)
		}
		if !reflect.DeepEqual(answers[0].Rows, without.Answers()[0].Rows) ||
			!reflect.DeepEqual(r.SLOChecks, without.SLOChecks) {
			t.Errorf("a path that %s has changed the table or the verdicts", test.want)
		}
	}
}
