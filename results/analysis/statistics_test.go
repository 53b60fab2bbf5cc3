package analysis

import (
	"math"
	"math/rand/v2"
	"testing"

	"lockcost/results"
	"lockcost/results/hlog"
)

// stalledRun simulates 1000 operations with stalls, which make them strongly correlated.
func stalledRun(rng *rand.Rand, medianNS float64) results.Span {
	h := hlog.NewHistogram()
	stalled := 0
	for range 1000 {
		ns := latency(rng, medianNS)
		if stalled == 0 && rng.Float64() < 0.001 {
			stalled = 10 + rng.IntN(20)
		}
		if stalled > 0 {
			ns += int64(stalled) * 1_000_000
			stalled--
		}
		h.Record(ns)
	}
	return h.Span()
}

// countResolved simulates comparisons of two paths and counts the significant differences.
func countResolved(rng *rand.Rand, times int, ratio float64, p results.Percentile) (resolved int) {
	for range times {
		r := results.Record{Paths: []results.Path{{Path: "setnx"}, {Path: "fencing"}}}
		for round := range 6 {
			for i, median := range []float64{200_000, 200_000 * ratio} {
				spans := map[results.SpanName]results.Span{results.SpanAcquire: stalledRun(rng, median)}
				r.Paths[i].Runs = append(r.Paths[i].Runs, results.Run{Round: round, Verdict: results.Valid, Spans: spans})
			}
		}
		_ = Summarize(r.Paths) // there are no stored histograms to be corrupt
		if r.Paths[1].Cost[results.SpanAcquire][p].Resolved() {
			resolved++
		}
	}
	return resolved
}

// With no difference, a 95 % interval excludes 0 in at most 5 % of the cases, however the
// stalls fall.
func TestSummarize_FalsePositiveRate(t *testing.T) {
	const times = 200
	for _, p := range []results.Percentile{results.P50, results.P99} {
		if resolved := countResolved(rand.New(rand.NewPCG(3, 4)), times, 1, p); resolved > times*65/1000 {
			t.Errorf("%s: %d false alarms of %d, want at most 6.5 %%", p, resolved, times)
		}
	}
	if resolved := countResolved(rand.New(rand.NewPCG(5, 6)), 50, 1.2, results.P50); resolved < 45 {
		t.Errorf("a cost of 20 %% was seen in %d of 50", resolved)
	}
}

func TestTrimmedMean_Coverage(t *testing.T) {
	const trials = 4000
	rng := rand.New(rand.NewPCG(1, 2))
	for name, draw := range map[string]func() float64{
		"normal": rng.NormFloat64,
		"Cauchy": func() float64 { return rng.NormFloat64() / rng.NormFloat64() },
	} {
		for _, n := range []int{results.MinRounds, 9, 20} {
			covered, values := 0.0, make([]float64, n)
			for range trials {
				for i := range values {
					values[i] = draw()
				}
				if mean, margin := trimmedMean(values); math.Abs(mean) <= margin {
					covered++
				}
			}
			if share := covered / trials; share < 0.935 || share > 0.99 {
				t.Errorf("%s, %d values: coverage %.3f, want about 0.95", name, n, share)
			}
		}
	}
}
