// Package units formats durations, rates and ratios for display.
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

func abs(ns int64) int64 { return max(ns, -ns) }

// PlusMinus formats a difference with its margin of error, such as +64 ± 2 µs. The margin is
// rounded up, with as many decimals as it takes to show that an interval excludes zero. The
// unit is µs below 10 ms, so that most rows of a table share it.
func PlusMinus(ns, margin int64) string {
	unit := durationUnit{"µs", 1e3}
	if max(abs(ns), margin) >= 10e6 {
		unit = durationUnit{"ms", 1e6}
	}
	places := 0
	if float64(margin) < 3*unit.ns && float64(abs(ns)) < 100*unit.ns {
		places = 1
	}
	for ; ; places++ {
		scale := math.Pow10(places)
		value := math.Round(float64(ns)*scale/unit.ns) / scale
		if value == 0 {
			value = 0 // not -0
		}
		rounded := max(1, math.Ceil(float64(margin)*scale/unit.ns)) / scale
		if abs(ns) <= margin || math.Abs(value) > rounded || scale >= unit.ns {
			return fmt.Sprintf("%+.*f ± %.*f %s", places, value, places, rounded, unit.name)
		}
	}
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
