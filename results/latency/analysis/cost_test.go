package analysis

import (
	"math/rand/v2"
	"testing"

	"lockcost/results"
	"lockcost/results/hlog"
	"lockcost/results/latency"
)

// A simulation draws the latencies of a path in a round of 400 operations. Stalls make them strongly correlated.
type simulation struct {
	medianNS float64
	stalls   float64 // the probability that a stall of 3 to 12 ms begins at an operation
	delayed  float64 // the share of the operations that take 2 ms longer
}

func (s simulation) run(rng *rand.Rand, round int) latency.Round {
	samples, stalled := make([]int64, 400), 0
	for i := range samples {
		if stalled == 0 && rng.Float64() < s.stalls {
			stalled = 3 + rng.IntN(10)
		}
		samples[i] = randomLatency(rng, s.medianNS) + int64(stalled)*1e6
		stalled = max(0, stalled-1)
		if rng.Float64() < s.delayed {
			samples[i] += 2e6
		}
	}
	h := hlog.NewHistogram()
	for _, ns := range samples {
		h.Record(ns)
	}
	spans := map[latency.SpanName]results.Span{latency.SpanAcquire: hlog.Record(latency.SpanAcquire, h, h)}
	return latency.Round{Number: round, Spans: spans, Judgment: latency.Judgment{Verdict: latency.Valid}}
}

// resolvedShare simulates comparisons of eight rounds, and returns the share that resolves a cost at P50 and at P99.
func resolvedShare(t *testing.T, comparisons int, base, other simulation) (p50, p99 float64) {
	rng := rand.New(rand.NewPCG(3, 4))
	for range comparisons {
		var rounds, baseRounds []latency.Round
		for round := range 8 {
			rounds, baseRounds = append(rounds, other.run(rng, round)), append(baseRounds, base.run(rng, round))
		}
		if typicalCost(rounds, baseRounds, latency.SpanAcquire, results.P50).Resolved() {
			p50++
		}
		if c, err := pooledCost(rounds, baseRounds, latency.SpanAcquire, results.P99); err != nil {
			t.Fatal(err)
		} else if c.Resolved() {
			p99++
		}
	}
	return p50 / float64(comparisons), p99 / float64(comparisons)
}

// With no difference, a 95 % interval excludes 0 in at most 5 % of the cases, however the stalls fall.
func TestCost_FalsePositiveRate(t *testing.T) {
	for _, stalls := range []float64{0.001, 0.005} {
		s := simulation{medianNS: 200e3, stalls: stalls}
		if p50, p99 := resolvedShare(t, 150, s, s); max(p50, p99) > 0.065 {
			t.Errorf("%+v: false alarms in %.3f at P50 and %.3f at P99, want at most 0.065", s, p50, p99)
		}
	}
}

func TestCost_Power(t *testing.T) {
	base := simulation{medianNS: 200e3, stalls: 0.0001}
	slower, sometimes := base, base
	slower.medianNS, sometimes.delayed = 240e3, 0.02
	if p50, _ := resolvedShare(t, 50, base, slower); p50 < 0.9 {
		t.Errorf("a cost of 20 %% was found at P50 in %.2f of the comparisons", p50)
	}
	if _, p99 := resolvedShare(t, 50, base, sometimes); p99 < 0.8 {
		t.Errorf("a delay of two operations in a hundred was found at P99 in %.2f of the comparisons", p99)
	}
}
