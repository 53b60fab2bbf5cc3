package latencytext

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/results/resultstest"
)

func TestWriteSweep_SharedConnection(t *testing.T) {
	r := resultstest.Sweep()
	sweep := r.Plan.Sweep
	shared := sweep.Paths[1]
	shared.Name, shared.LockOf = "setnx-wait:pool=shared", "setnx-wait:pool=shared"
	shared.Shared, shared.OnOwnPool, shared.Pool = true, "setnx-wait", 0
	sweep.Paths = slices.Insert(sweep.Paths, 1, shared)
	for rate, slowNS := range map[float64]int64{1000: 4e6, 3000: 14e6} {
		e := latency.Entry{Path: "setnx-wait", Options: map[string]string{"pool": "shared"}, Series: latency.SeriesLock}
		e.RatePerS, e.Network = rate, r.Plan.Networks[0]
		for number := range r.Plan.Rounds {
			round := resultstest.Round(number, slices.Repeat([]int64{2e6, 2e6, slowNS}, 200)...)
			writes := resultstest.Round(number, slices.Repeat([]int64{slowNS / 2}, 600)...)
			round.Spans[latency.SpanWrite] = writes.Spans[latency.SpanJob]
			round.Driver.BlocksConnection = true
			e.Rounds = append(e.Rounds, round)
		}
		r.Entries = append(r.Entries, e)
	}
	var out strings.Builder
	if err := errors.Join(analysis.SummarizeRecord(r), WriteSweep(&out, r, false)); err != nil {
		t.Fatal(err)
	}
	resultstest.CheckWidth(t, out.String())
	resultstest.Golden(t, "sweep-shared.txt", out.String())
}
