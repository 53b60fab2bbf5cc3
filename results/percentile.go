package results

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

// TailProbability is the error probability on each side of a two-sided bound at 95 %.
const TailProbability = 0.025

// Quantile returns the percentile as a number between 0 and 1, or 0 if it is not valid.
func (p Percentile) Quantile() float64 {
	digits, ok := strings.CutPrefix(string(p), "p")
	// Unlike a division by 100, the exponent adds no rounding error.
	q, err := strconv.ParseFloat(strings.Replace(digits, "_", ".", 1)+"e-2", 64)
	if !ok || strings.Trim(digits, "0123456789_") != "" || err != nil || q <= 0 || q >= 1 {
		return 0
	}
	return q
}

// Valid reports whether p names a percentile above 0 and below 100, such as p95 or p99_99.
func (p Percentile) Valid() bool { return p.Quantile() > 0 }

// InTail reports whether the percentile is P99 or higher, and so is decided by rare events.
func (p Percentile) InTail() bool { return p.Quantile() >= P99.Quantile() }

// ParsePercentile accepts both the display form (p99.9) and the JSON key (p99_9).
func ParsePercentile(text string) (Percentile, error) {
	p := Percentile(strings.ReplaceAll(strings.ToLower(strings.TrimSpace(text)), ".", "_"))
	if !p.Valid() {
		return "", fmt.Errorf("unknown percentile %q: want one between p0 and p100, such as p95 or p99.9", text)
	}
	return p, nil
}

// Title returns the display form, such as P99.9.
func (p Percentile) Title() string {
	return strings.ToUpper(strings.ReplaceAll(string(p), "_", "."))
}

// MinSamples returns how many samples are needed for the 95 % confidence interval of the percentile to have an
// upper end. For the quantile q, the probability that all n samples lie below the true percentile is qⁿ, and
// MinSamples returns the smallest n for which that is at most 2.5 %. That is 6 for P50, 36 for P90, 368 for P99
// and 3,688 for P99.9.
func MinSamples(p Percentile) int64 {
	if !p.Valid() {
		return math.MaxInt64
	}
	return int64(math.Ceil(math.Log(TailProbability) / math.Log(p.Quantile())))
}

// At returns percentile p of the span in nanoseconds. ok is false if the record
// does not have it.
func (s Span) At(p Percentile) (ns int64, ok bool) {
	var value *int64
	switch p {
	case P50:
		value = s.P50NS
	case P90:
		value = s.P90NS
	case P99:
		value = s.P99NS
	case P999:
		value = s.P999NS
	}
	if value == nil {
		return 0, false
	}
	return *value, true
}
