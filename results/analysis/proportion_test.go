package analysis

import (
	"math"
	"testing"

	"lockcost/results"
)

// The values are those of R's binom.test.
func TestProportionOf(t *testing.T) {
	cases := []struct {
		hits, total int
		low, high   float64
	}{
		{0, 10, 0, 0.3085}, {10, 10, 0.6915, 1}, {3, 10, 0.0667, 0.6525}, {1, 20, 0.0013, 0.2487},
		{50, 100, 0.3983, 0.6017}, {0, 1, 0, 0.975}, {1, 1, 0.025, 1}, {5, 2000, 0.0008, 0.0058}, {0, 0, 0, 1},
	}
	for _, c := range cases {
		s := ProportionOf(c.hits, c.total)
		if s.Trials != c.hits || s.Total != c.total || math.Abs(s.Low-c.low) > 5e-5 || math.Abs(s.High-c.high) > 5e-5 {
			t.Errorf("%d of %d: %+v, want %v to %v", c.hits, c.total, s, c.low, c.high)
		}
	}
}

// The upper bound for zero events has a closed form.
func TestProportionOf_ZeroEvents(t *testing.T) {
	for _, n := range []int{1, 2, 9, 10, 300, 5000} {
		if got, want := ProportionOf(0, n).High,
			1-math.Pow(results.TailProbability, 1/float64(n)); math.Abs(got-want) > 1e-6*want {
			t.Errorf("0 of %d: up to %v, want %v", n, got, want)
		}
	}
}
