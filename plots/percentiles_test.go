package plots

import (
	"testing"

	"lockcost/results"
)

func TestHighestQuantile(t *testing.T) {
	for _, p := range results.Percentiles {
		if n := results.MinSamples(p); highestQuantile(n) < p.Quantile() || highestQuantile(n-1) >= p.Quantile() {
			t.Errorf("%d samples reach quantile %v, want just %s", n, highestQuantile(n), p)
		}
	}
}
