package chart

import (
	"math"
	"slices"
)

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

// signedScale is linear up to this size, on both sides of zero, and logarithmic
// beyond.
type signedScale struct{ linear float64 }

// Normalize implements plot.Normalizer.
func (s signedScale) Normalize(lo, hi, x float64) float64 {
	from := math.Asinh(lo / s.linear)
	return (math.Asinh(x/s.linear) - from) / (math.Asinh(hi/s.linear) - from)
}

// typicalSize returns the lower quartile of the absolute differences, without
// zeros. The axis must show differences of this size, even if others are far
// larger.
func typicalSize(differences []float64) float64 {
	var sizes []float64
	for _, d := range differences {
		if d != 0 && !math.IsNaN(d) {
			sizes = append(sizes, math.Abs(d))
		}
	}
	if len(sizes) == 0 {
		return 0
	}
	slices.Sort(sizes)
	return sizes[len(sizes)/4]
}
