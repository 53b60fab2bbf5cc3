package chart

import "math"

// logScale is logarithmic. It draws values of zero and below at its lower end.
type logScale struct{}

// Normalize implements plot.Normalizer.
func (logScale) Normalize(lo, hi, x float64) float64 {
	return math.Log(math.Max(x, lo)/lo) / math.Log(hi/lo)
}

type ninesScale struct{}

// Normalize implements plot.Normalizer.
func (ninesScale) Normalize(lo, hi, q float64) float64 {
	return (Nines(q) - Nines(lo)) / (Nines(hi) - Nines(lo))
}

// Nines returns the number of nines in a quantile: 0 for 0, 1 for 0.9, 2 for 0.99.
func Nines(q float64) float64 { return -math.Log10(1 - q) }

// Quantile is the inverse of Nines.
func Quantile(nines float64) float64 { return 1 - math.Pow(10, -nines) }
