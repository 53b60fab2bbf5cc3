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

// linearTicks marks multiples of 1, 2 or 5 times a power of ten. We do not use
// Gonum's own ticks, because there are at most four, even on a long axis.
type linearTicks struct {
	label    func(float64) string
	maxTicks int
}

func (t linearTicks) Ticks(lo, hi float64) (ticks []plot.Tick) {
	minStep := (hi - lo) / float64(max(t.maxTicks, 3))
	step := math.Pow10(int(math.Floor(math.Log10(minStep))))
	for _, m := range []float64{1, 2, 5, 10} {
		if m*step >= minStep {
			step *= m
			break
		}
	}
	for i := math.Ceil(lo / step); i*step <= hi; i++ {
		ticks = append(ticks, plot.Tick{Value: i * step, Label: t.label(i * step)})
	}
	return ticks
}

// logTicks labels 1, 2 and 5 in each decade, or fewer to stay within maxTicks.
type logTicks struct {
	label    func(float64) string
	maxTicks int
}

func (t logTicks) Ticks(lo, hi float64) []plot.Tick {
	if hi < 4*lo {
		return linearTicks(t).Ticks(lo, hi)
	}
	named := []float64{1, 2, 5}
	if decades := math.Log10(hi / lo); 2*decades > float64(t.maxTicks) {
		named = []float64{1}
	} else if 3*decades > float64(t.maxTicks) {
		named = []float64{1, 3}
	}
	var ticks []plot.Tick
	for e := math.Floor(math.Log10(lo)); e <= math.Log10(hi); e++ {
		for m := 1.0; m < 10; m++ {
			tick := plot.Tick{Value: m * math.Pow10(int(e))}
			if tick.Value < lo || tick.Value > hi {
				continue
			}
			if slices.Contains(named, m) {
				tick.Label = t.label(tick.Value)
			}
			ticks = append(ticks, tick)
		}
	}
	return ticks
}

// ninesTicks labels the common percentiles, in order of importance.
type ninesTicks struct{}

func (ninesTicks) Ticks(lo, hi float64) (ticks []plot.Tick) {
	for _, q := range []float64{0.99, 0.9, 0.999, 0.9999, 0.5, 0.99999, 0.999999} {
		if q >= lo && q <= hi {
			ticks = append(ticks, plot.Tick{Value: q, Label: "P" + Number(q*100)})
		}
	}
	return ticks
}

// spacedTicks drops labels that would overflow the page or overlap an earlier one, so the
// wrapped Ticker must return ticks in order of importance.
type spacedTicks struct {
	plot.Ticker
	scale  plot.Normalizer
	length vg.Length
	width  func(label string) vg.Length
}

func (r spacedTicks) Ticks(lo, hi float64) []plot.Tick {
	const gap, margin = 6, 18 // between labels, and to the right of the axis
	type extent struct{ from, to vg.Length }
	var taken []extent
	ticks := r.Ticker.Ticks(lo, hi)
	for i, tick := range ticks {
		if tick.IsMinor() {
			continue
		}
		middle := vg.Length(r.scale.Normalize(lo, hi, tick.Value)) * r.length
		half := (r.width(tick.Label) + gap) / 2
		if middle+half > r.length+margin ||
			slices.ContainsFunc(taken, func(o extent) bool { return middle-half < o.to && o.from < middle+half }) {
			ticks[i].Label = ""
			continue
		}
		taken = append(taken, extent{middle - half, middle + half})
	}
	return ticks
}
