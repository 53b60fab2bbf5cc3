// Package stats estimates means and quantiles, with their confidence intervals, from samples that were taken in
// independent rounds. It imports no other package of lockcost.
package stats

import (
	"math"
	"slices"

	"gonum.org/v1/gonum/stat"
	"gonum.org/v1/gonum/stat/distuv"
)

// Median returns the median of the values, which must not be empty. That of an even number
// of values is the mean of the two in the middle.
func Median[T ~int64 | ~float64](values []T) T {
	sorted := slices.Sorted(slices.Values(values))
	n := len(sorted)
	return (sorted[(n-1)/2] + sorted[n/2]) / 2
}

// TrimmedMean returns the interquartile mean of the values, which must not be empty, and the
// half-width of its 95 % confidence interval (Tukey and McLaughlin, 1963, with the standard
// error of Yuen, 1974). Like the median it ignores outliers, up to a quarter of the values on
// each side, but its interval is narrower and symmetric. The margin of a single value is 0.
func TrimmedMean(values []float64) (mean, margin float64) {
	sorted := slices.Sorted(slices.Values(values))
	n := len(sorted)
	trimmed := sorted[TrimCount(n) : n-TrimCount(n)]
	mean = stat.Mean(trimmed, nil)
	if len(trimmed) < 2 {
		return mean, 0
	}
	winsorized := make([]float64, n)
	for i, v := range sorted {
		winsorized[i] = min(max(v, trimmed[0]), trimmed[len(trimmed)-1])
	}
	h := float64(len(trimmed))
	stderr := math.Sqrt(float64(n-1) * stat.Variance(winsorized, nil) / (h * (h - 1)))
	return mean, distuv.StudentsT{Sigma: 1, Nu: h - 1}.Quantile(1-TailProbability) * stderr
}

// TrimCount returns how many of n values TrimmedMean ignores on each side.
func TrimCount(n int) int { return n / 4 }

// Nearest returns the nearest integer.
func Nearest(x float64) int64 { return int64(math.Round(x)) }
