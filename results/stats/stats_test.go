package stats

import (
	"math"
	"math/rand/v2"
	"testing"

	"gonum.org/v1/gonum/stat/distuv"
)

func TestTrimmedMean_Coverage(t *testing.T) {
	const trials = 4000
	rng := rand.New(rand.NewPCG(1, 2))
	for name, draw := range map[string]func() float64{
		"normal": rng.NormFloat64,
		"Cauchy": func() float64 { return rng.NormFloat64() / rng.NormFloat64() },
	} {
		for _, n := range []int{MinRounds, 9, 20} {
			covered, values := 0.0, make([]float64, n)
			for range trials {
				for i := range values {
					values[i] = draw()
				}
				if mean, margin := TrimmedMean(values); math.Abs(mean) <= margin {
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
		q     float64
		drift float64 // the standard deviation between rounds; that within a round is 1
	}{{0.5, 1}, {0.99, 0}, {0.99, 0.3}} {
		rng, misses := rand.New(rand.NewPCG(5, 6)), 0
		lognormal := func(z float64) int64 { return Nearest(1e6 * math.Exp(z/4)) }
		truth := lognormal(distuv.Normal{Sigma: math.Hypot(1, c.drift)}.Quantile(c.q))
		for range trials {
			rounds := make([][]Bucket, MinRounds)
			for i := range rounds {
				speed := c.drift * rng.NormFloat64()
				for range samples {
					rounds[i] = append(rounds[i], Bucket{NS: lognormal(speed + rng.NormFloat64()), Count: 1})
				}
			}
			if in := NewTail(rounds).Interval(c.q); truth < in.LowNS || truth > in.HighNS {
				misses++
			}
		}
		t.Logf("%+v: %d misses in %d", c, misses, trials)
		if misses > maxMisses {
			t.Errorf("%+v: got %d misses, want at most %d", c, misses, maxMisses)
		}
	}
}
