package chart

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/vg"
)

// Duration formats nanoseconds without trailing zeros: 250 µs.
func Duration(ns float64) string {
	size := math.Abs(ns)
	for _, unit := range []struct {
		name string
		ns   float64
	}{{" s", 1e9}, {" ms", 1e6}, {" µs", 1e3}} {
		if size >= unit.ns {
			return Number(ns/unit.ns) + unit.name
		}
	}
	if ns == 0 {
		return "0"
	}
	return Number(ns) + " ns"
}

// Number formats v without an exponent or floating-point noise. It uses U+2212 for the
// minus sign, which is as wide as a plus.
func Number(v float64) string {
	s := strings.TrimRight(strings.TrimRight(strconv.FormatFloat(v, 'f', 6, 64), "0"), ".")
	if s == "-0" {
		return "0"
	}
	return strings.Replace(s, "-", "−", 1)
}

// A ticker returns the ticks from lo to hi, in order of importance. About maxLabels have a label.
type ticker func(lo, hi float64, maxLabels int) []plot.Tick

// linearTicks marks multiples of 1, 2 or 5 times a power of ten. We do not use Gonum's own ticker, because it
// makes at most four ticks, even on a long axis.
func linearTicks(label func(float64) string) ticker {
	return func(lo, hi float64, maxLabels int) (ticks []plot.Tick) {
		minStep := (hi - lo) / float64(max(maxLabels, 3))
		step := math.Pow10(int(math.Floor(math.Log10(minStep))))
		for _, m := range []float64{1, 2, 5, 10} {
			if m*step >= minStep {
				step *= m
				break
			}
		}
		for i := math.Ceil(lo / step); i*step <= hi; i++ {
			ticks = append(ticks, plot.Tick{Value: i * step, Label: label(i * step)})
		}
		return ticks
	}
}

// logTicks labels 1, 2 and 5 in each decade, or fewer of them. Gonum's own ticks label only the 1.
func logTicks(label func(float64) string) ticker {
	return func(lo, hi float64, maxLabels int) (ticks []plot.Tick) {
		if hi < 4*lo {
			return linearTicks(label)(lo, hi, maxLabels)
		}
		named := []float64{1, 2, 5}
		if decades := math.Log10(hi / lo); 2*decades > float64(maxLabels) {
			named = []float64{1}
		} else if 3*decades > float64(maxLabels) {
			named = []float64{1, 3}
		}
		for e := math.Floor(math.Log10(lo)); e <= math.Log10(hi); e++ {
			for m := 1.0; m < 10; m++ {
				tick := plot.Tick{Value: m * math.Pow10(int(e))}
				if slices.Contains(named, m) {
					tick.Label = label(tick.Value)
				}
				if tick.Value >= lo && tick.Value <= hi {
					ticks = append(ticks, tick)
				}
			}
		}
		return ticks
	}
}

// ninesTicks labels the common percentiles.
func ninesTicks(_, hi float64, _ int) (ticks []plot.Tick) {
	for _, q := range []float64{0.99, 0.9, 0.999, 0.9999, 0.5, 0.99999, 0.999999} {
		if q <= hi {
			ticks = append(ticks, plot.Tick{Value: q, Label: "P" + Number(q*100)})
		}
	}
	return ticks
}

// dropCrowded removes the labels that would overflow the page or overlap an earlier one, on a
// horizontal axis of the given length.
func dropCrowded(ticks []plot.Tick, at func(float64) vg.Length, width func(string) vg.Length, length vg.Length) {
	const gap, margin = 6, 18 // between labels, and to the right of the axis
	half := func(t plot.Tick) vg.Length { return (width(t.Label) + gap) / 2 }
	for i, t := range ticks {
		overlaps := func(o plot.Tick) bool {
			distance := at(t.Value) - at(o.Value)
			return !o.IsMinor() && max(distance, -distance) < half(t)+half(o)
		}
		if at(t.Value)+half(t) > length+margin || slices.ContainsFunc(ticks[:i], overlaps) {
			ticks[i].Label = ""
		}
	}
}
