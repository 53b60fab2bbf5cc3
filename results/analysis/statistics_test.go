package analysis

import (
	"math"
	"math/rand/v2"
	"testing"

	"gonum.org/v1/gonum/stat/distuv"

	"lockcost/results"
	"lockcost/results/hlog"
)

// A simulation draws the latencies of a path in a round of 400 operations. Stalls make them strongly correlated.
type simulation struct {
	medianNS float64
	stalls   float64 // the probability that a stall of 3 to 12 ms begins at an operation
	delayed  float64 // the share of the operations that take 2 ms longer
}

func (s simulation) run(rng *rand.Rand, round int) results.Run {
	samples, stalled := make([]int64, 400), 0
	for i := range samples {
		if stalled == 0 && rng.Float64() < s.stalls {
			stalled = 3 + rng.IntN(10)
		}
		samples[i] = latency(rng, s.medianNS) + int64(stalled)*1e6
		stalled = max(0, stalled-1)
		if rng.Float64() < s.delayed {
			samples[i] += 2e6
		}
	}
	h := hlog.NewHistogram()
	for _, ns := range samples {
		h.Record(ns)
	}
	spans := map[results.SpanName]results.Span{results.SpanAcquire: hlog.Record(results.SpanAcquire, h, h)}
	return results.Run{Round: round, Verdict: results.Valid, Spans: spans}
}

// resolvedShare simulates comparisons of eight rounds, and returns the share that resolves a cost at P50 and at P99.
func resolvedShare(t *testing.T, comparisons int, base, other simulation) (p50, p99 float64) {
	rng := rand.New(rand.NewPCG(3, 4))
	for range comparisons {
		var runs, baseRuns []results.Run
		for round := range 8 {
			runs, baseRuns = append(runs, other.run(rng, round)), append(baseRuns, base.run(rng, round))
		}
		if typicalCost(runs, baseRuns, results.SpanAcquire, results.P50).Resolved() {
			p50++
		}
		if c, err := pooledCost(runs, baseRuns, results.SpanAcquire, results.P99); err != nil {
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

// Rounds that differ in their speed leave the interval to the bootstrap, and rounds that do not test its binomial part.
// A 95 % interval misses more than 24 times in 300 with a probability of 1 %.
func TestInterval_Coverage(t *testing.T) {
	const trials, maxMisses, samples = 300, 24, 100
	for _, c := range []struct {
		at    results.Percentile
		drift float64 // the standard deviation between rounds; that within a round is 1
	}{{results.P50, 1}, {results.P99, 0}, {results.P99, 0.3}} {
		rng, misses := rand.New(rand.NewPCG(5, 6)), 0
		lognormal := func(z float64) int64 { return round(1e6 * math.Exp(z/4)) }
		truth := lognormal(distuv.Normal{Sigma: math.Hypot(1, c.drift)}.Quantile(c.at.Quantile()))
		for range trials {
			rounds := make([][]hlog.Bucket, results.MinRounds)
			for i := range rounds {
				speed := c.drift * rng.NormFloat64()
				for range samples {
					rounds[i] = append(rounds[i], hlog.Bucket{NS: lognormal(speed + rng.NormFloat64()), Count: 1})
				}
			}
			if in := newTail(rounds).interval(c.at); truth < in.LowNS || truth > in.HighNS {
				misses++
			}
		}
		t.Logf("%+v: %d misses in %d", c, misses, trials)
		if misses > maxMisses {
			t.Errorf("%+v: got %d misses, want at most %d", c, misses, maxMisses)
		}
	}
}
