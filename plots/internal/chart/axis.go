package chart

import (
	"math"
	"slices"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/plotter"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// Axis is a scale with its tick marks. Use Linear, Log or Percentiles to make one.
type Axis struct {
	Title  string
	lo, hi float64
	scale  plot.Normalizer
	ticks  ticker
}

// Linear returns an axis that contains zero and all values, ignoring NaN. label formats
// the ticks.
func Linear(title string, label func(float64) string, values ...float64) Axis {
	lo, hi := limits(values)
	lo, hi = min(lo, 0), max(hi, 0)
	if lo == hi {
		hi = lo + 1
	}
	pad := 0.04 * (hi - lo)
	if lo < 0 {
		lo -= pad
	}
	return Axis{title, lo, hi + pad, plot.LinearScale{}, linearTicks(label)}
}

// Log returns a logarithmic axis that contains all values above zero. It draws the
// others at its lower end.
func Log(title string, label func(float64) string, values ...float64) Axis {
	above := slices.DeleteFunc(slices.Clone(values), func(v float64) bool { return !(v > 0) })
	lo, hi := limits(above)
	if len(above) == 0 {
		lo, hi = 1, 10
	}
	pad := math.Max(1.3, math.Pow(hi/lo, 0.06))
	return Axis{title, lo / pad, hi * pad, logScale{}, logTicks(label)}
}

// Percentiles returns an axis of quantiles from 0 to end, which must be below 1.
// Each further nine has the same length: 90 %, 99 % and 99.9 % are equally far
// apart.
func Percentiles(end float64) Axis {
	return Axis{"", 0, Quantile(Nines(end) + 0.05), ninesScale{}, ninesTicks}
}

// limits returns the lowest and the highest value. It ignores NaN.
func limits(values []float64) (lo, hi float64) {
	lo, hi = math.Inf(1), math.Inf(-1)
	for _, v := range values {
		if !math.IsNaN(v) {
			lo, hi = math.Min(lo, v), math.Max(hi, v)
		}
	}
	return lo, hi
}

// applyX configures the X axis of a plot of the given width.
func (a Axis) applyX(axis *plot.Axis, length vg.Length) {
	ticks := a.ticks(a.lo, a.hi, int(length/40))
	at := func(v float64) vg.Length { return vg.Length(a.scale.Normalize(a.lo, a.hi, v)) * length }
	dropCrowded(ticks, at, axis.Tick.Label.Width, length)
	a.apply(axis, ticks)
}

// applyY configures the Y axis of a plot of the given height.
func (a Axis) applyY(axis *plot.Axis, length vg.Length) {
	a.apply(axis, a.ticks(a.lo, a.hi, int(length/20)))
}

func (a Axis) apply(axis *plot.Axis, ticks plot.ConstantTicks) {
	axis.Label.Text = a.Title
	axis.Min, axis.Max = a.lo, a.hi
	axis.Scale, axis.Tick.Marker = a.scale, ticks
}

// newPlot returns a plot in the style of the figures, with the given grid lines.
func newPlot(grid *plotter.Grid) *plot.Plot {
	p := plot.New()
	p.BackgroundColor = nil
	for _, axis := range []*plot.Axis{&p.X, &p.Y} {
		axis.LineStyle = Stroke(0.6, mutedColor)
		axis.Padding = 0
		axis.Tick.LineStyle = Stroke(0.6, mutedColor)
		axis.Tick.Length = 4
		axis.Label.Padding = 3
		axis.Label.TextStyle.Font, axis.Label.TextStyle.Color = sans(9), mutedColor
		axis.Tick.Label.Font, axis.Tick.Label.Color = sans(8.5), textColor
	}
	p.Add(grid)
	return p
}

// place draws a plot so that its data fill the area. Axes and texts are outside. It
// returns functions that convert values to positions.
func place(p *plot.Plot, c draw.Canvas, area vg.Rectangle) (x, y func(float64) vg.Length) {
	outer := area
	for range 4 { // label sizes depend on the canvas size, so iterate
		inner := p.DataCanvas(draw.Canvas{Canvas: c.Canvas, Rectangle: outer}).Rectangle
		outer.Min = outer.Min.Add(area.Min.Sub(inner.Min))
		outer.Max = outer.Max.Add(area.Max.Sub(inner.Max))
	}
	canvas := draw.Canvas{Canvas: c.Canvas, Rectangle: outer}
	p.Draw(canvas)
	data := p.DataCanvas(canvas)
	return p.Transforms(&data)
}
