package analysis

import (
	"math"
	"slices"

	"gonum.org/v1/gonum/stat"
	"gonum.org/v1/gonum/stat/distuv"

	"lockcost/results"
)

// intervalConfidence is the lowest confidence that an interval may have.
const intervalConfidence = 0.95

// median is a sample's median with its interval. bounded is false if the sample is
// too small for an interval at 95 %. The interval is then the whole range.
type median struct {
	center, low, high float64
	confidence        float64 // 0 to 1; 0 for a single value
	bounded           bool
}

// medianOf returns the median of the values, which must not be empty, and its
// interval. The interval goes from one value to another, and is the narrowest
// symmetric one that contains the true median with a probability of at least 95 %.
// This holds for any distribution if the values are independent. For example, [min,
// max] of 6 values has 96.9 %. See David and Nagaraja, Order Statistics, 7.1.
//
// We do not use benchmath, because its intervals lean to the left, and a cost
// should lean neither way.
func medianOf(values []float64) median {
	sorted := slices.Sorted(slices.Values(values))
	n := len(sorted)
	m := median{
		center: Median(sorted),
		low:    sorted[0], high: sorted[n-1], confidence: 1 - math.Ldexp(2, -n),
	}
	if k, confidence := orderInterval(n); k > 0 {
		m.low, m.high = sorted[k-1], sorted[n-k]
		m.confidence, m.bounded = confidence, true
	}
	return m
}

// Median returns the median of the values, which must not be empty. That of an even number
// of values is the mean of the two in the middle.
func Median[T ~int64 | ~float64](values []T) T {
	sorted := slices.Sorted(slices.Values(values))
	n := len(sorted)
	return (sorted[(n-1)/2] + sorted[n/2]) / 2
}

// orderInterval returns the largest k for which the interval from the k-th smallest
// to the k-th largest of n values contains the median with at least
// intervalConfidence. It also returns that confidence: 1 − 2·P(Binomial(n, ½) < k).
// k is 0 if even the whole range is not enough.
func orderInterval(n int) (k int, confidence float64) {
	below := distuv.Binomial{N: float64(n), P: 0.5}
	for k < n/2 {
		covers := 1 - 2*below.CDF(float64(k))
		if covers < intervalConfidence {
			break
		}
		k, confidence = k+1, covers
	}
	return k, confidence
}

// trimmedMean returns the interquartile mean of the values, which must not be empty, and the
// half-width of its 95 % confidence interval (Tukey and McLaughlin, 1963, with the standard
// error of Yuen, 1974). Like the median it ignores outliers, up to a quarter of the values on
// each side, but its interval is narrower and symmetric. The margin of a single value is 0.
func trimmedMean(values []float64) (mean, margin float64) {
	sorted := slices.Sorted(slices.Values(values))
	n := len(sorted)
	trimmed := sorted[trimCount(n) : n-trimCount(n)]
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
	return mean, distuv.StudentsT{Sigma: 1, Nu: h - 1}.Quantile(1-results.TailProbability) * stderr
}

// trimCount returns how many of n values trimmedMean ignores on each side.
func trimCount(n int) int { return n / 4 }
