package sweep

import (
	"math/rand/v2"
	"testing"

	"lockcost/plots/text"
	"lockcost/results"
	"lockcost/results/analysis"
	"lockcost/results/resultstest"
)

// simulate searches a system that meets the SLO whenever passes says so.
func simulate(t *testing.T, passes func(rate float64, long bool) bool) results.Limit {
	t.Helper()
	plan := DefaultPlan()
	plan.SLOs = []results.SLO{{Span: results.SpanAcquire, Percentile: results.P99, LimitNS: 5e6}}
	c := &results.Capacity{Search: plan.search()}
	fast, slow := resultstest.Path("", 100).Runs[0], resultstest.Path("", 9000).Runs[0]
	entry := results.Path{Path: "setnx"}
	for range 200 {
		rate, long, ok := next(analysis.Steps(c, entry, plan.SLOs[0]), c.Search)
		if !ok {
			analysis.SummarizeSweep(c)
			return c.Limits[0]
		}
		entry.RatePerS = rate
		run := slow
		if passes(rate, long) {
			run = fast
		}
		addRun(c, entry, run, long)
	}
	t.Fatal("the search does not end")
	return results.Limit{}
}

func TestSearch(t *testing.T) {
	for want, passes := range map[string]func(rate float64, long bool) bool{
		"1,300 to 1,600/s":  func(rate float64, _ bool) bool { return rate < 1414 },
		"63 to 80/s":        func(rate float64, _ bool) bool { return rate < 70 },
		"below 10/s":        func(float64, bool) bool { return false },
		"at least 64,000/s": func(float64, bool) bool { return true },
		// Probes miss a backlog that builds slowly.
		"1,000 to 1,300/s": func(rate float64, long bool) bool { return rate < 1200 || !long && rate < 2200 },
		// Probes meet a stall.
		"4,000 to 5,000/s": func(rate float64, long bool) bool { return rate < 4500 && (long || rate != 2000) },
	} {
		if got := text.Limit(simulate(t, passes)); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestSearch_NoisyLimit(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for range 50 {
		l := simulate(t, func(rate float64, _ bool) bool { return rate < 1200+900*random.Float64() })
		if !l.Confirmed || *l.LowPerS < 1000 || *l.HighPerS > 2500 {
			t.Errorf("got %s for a limit that varies from 1,200 to 2,100/s", text.Limit(l))
		}
	}
}
