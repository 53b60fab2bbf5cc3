// Package units formats durations, rates, ratios and texts for display.
package units

import (
	"fmt"
	"math"
	"strconv"

	"github.com/dustin/go-humanize"
)

type durationUnit struct {
	name string
	ns   float64
}

var durationUnits = []durationUnit{{"s", 1e9}, {"ms", 1e6}, {"µs", 1e3}}

// Duration formats a duration in a suitable unit, with three significant digits:
// 850 ns, 214 µs, 1.08 ms, 2.50 s.
func Duration(ns int64) string {
	for _, unit := range durationUnits {
		if math.Abs(float64(ns)) >= 0.9995*unit.ns { // rounds to at least 1.00
			return threeDigits(float64(ns)/unit.ns) + " " + unit.name
		}
	}
	return fmt.Sprintf("%d ns", ns)
}

// threeDigits formats x, which rounds to at least 1.00, with three significant digits.
func threeDigits(x float64) string {
	switch size := math.Abs(x); {
	case size >= 99.95:
		return fmt.Sprintf("%.0f", x)
	case size >= 9.995:
		return fmt.Sprintf("%.1f", x)
	}
	return fmt.Sprintf("%.2f", x)
}

// Percent formats a ratio as a percentage, with fewer decimals for larger ones.
func Percent(ratio float64) string {
	switch p := ratio * 100; {
	case p == 0 || p >= 99.995:
		return fmt.Sprintf("%.0f %%", p)
	case p >= 10 && p < 99.95:
		return fmt.Sprintf("%.1f %%", p)
	case p > 0 && p < 0.005:
		return "<0.01 %"
	default:
		return fmt.Sprintf("%.2f %%", p)
	}
}

// Rate formats a rate per second, such as 1,410 or 62.5, without its unit. It has at
// most four digits below 100, and no decimals above.
func Rate(perS float64) string {
	if perS < 100 {
		return strconv.FormatFloat(perS, 'g', 4, 64)
	}
	return Int(int64(math.RoundToEven(perS)))
}

// Rounded formats a measured rate or count as a whole number, or with one decimal below 10.
func Rounded(x float64) string {
	if x < 10 {
		return fmt.Sprintf("%.1f", x)
	}
	return Int(int64(math.Round(x)))
}

// Int formats n with thousands separators.
func Int(n int64) string { return humanize.Comma(n) }

// Count formats a number with its noun: 1 CPU, 2 CPUs.
func Count(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return Int(int64(n)) + " " + noun + "s"
}

// Shorten cuts a text down to at most width characters, of which the last is then an ellipsis.
func Shorten(text string, width int) string {
	if runes := []rune(text); len(runes) > width {
		return string(runes[:width-1]) + "…"
	}
	return text
}

// The functions below format nanoseconds as milliseconds without a unit, for tables in which all times share it. They
// show nothing finer than a microsecond.

// Millis formats a duration with the given number of significant digits, or more if it needs no decimals: 0.214, 1.08.
func Millis(ns int64, digits int) string {
	return fmt.Sprintf("%.*f", decimals(max(ns, -ns), digits), float64(ns)/1e6)
}

// MillisUp formats an upper bound, which it rounds up to two significant digits.
func MillisUp(ns int64) string {
	places := decimals(ns, 2)
	return fmt.Sprintf("%.*f", places, roundUp(ns, places))
}

// MillisDown formats a lower bound, which it rounds down to two significant digits.
func MillisDown(ns int64) string {
	places := decimals(ns, 2)
	return strconv.FormatFloat(roundDown(ns, places), 'f', places, 64)
}

// MillisRange formats a confidence interval that excludes zero, such as "0.25 to 430". It rounds each end outward to
// two significant digits, but not to zero.
func MillisRange(low, high int64) string {
	down := func(ns int64) string { return fmt.Sprintf("%.*f", decimals(ns, 2), roundDown(ns, decimals(ns, 2))) }
	if high < 0 {
		return "-" + MillisUp(-low) + " to -" + down(-high)
	}
	return down(low) + " to " + MillisUp(high)
}

const maxDecimals = 3

// decimals returns how many decimals a duration in milliseconds needs to have that many significant digits.
func decimals(ns int64, digits int) int {
	magnitude := int(math.Floor(math.Log10(float64(max(ns, 1)) / 1e6)))
	return min(max(digits-1-magnitude, 0), maxDecimals)
}

// roundUp returns a duration in milliseconds, rounded up to a positive number with that many decimals.
func roundUp(ns int64, places int) float64 {
	return max(1, math.Ceil(float64(ns)/math.Pow10(6-places))) / math.Pow10(places)
}

// roundDown is like roundUp in the other direction.
func roundDown(ns int64, places int) float64 {
	return max(1, math.Floor(float64(ns)/math.Pow10(6-places))) / math.Pow10(places)
}

// Lease formats a configured duration, such as a TTL. Such values are round, so it uses at most one decimal: 10
// ms, 2.5 s, 10 min, 24 h.
func Lease(ns int64) string {
	value, unit := float64(ns)/1e6, "ms"
	switch seconds := float64(ns) / 1e9; {
	case seconds >= 2*3600:
		value, unit = seconds/3600, "h"
	case seconds > 2*60:
		value, unit = seconds/60, "min"
	case seconds >= 1:
		value, unit = seconds, "s"
	}
	return humanize.Ftoa(math.Round(value*10)/10) + " " + unit
}
