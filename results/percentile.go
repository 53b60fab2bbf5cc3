package results

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"lockcost/results/stats"
)

// Percentile names a percentile of a span. It is a key in Summary and Cost.
type Percentile string

// The percentiles that are reported.
const (
	P50  Percentile = "p50"
	P90  Percentile = "p90"
	P99  Percentile = "p99"
	P999 Percentile = "p99_9"
)

// Percentiles lists the percentiles in rising order.
var Percentiles = []Percentile{P50, P90, P99, P999}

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
	return int64(math.Ceil(math.Log(stats.TailProbability) / math.Log(p.Quantile())))
}
