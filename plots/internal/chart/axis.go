package chart

import (
	"math"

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
	ticks  plot.Ticker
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
	return Axis{title, lo, hi + pad, plot.LinearScale{}, linearTicks{label: label}}
}

// Log returns a logarithmic axis that contains all values above zero. It draws the
// others at its lower end.
func Log(title string, label func(float64) string, values ...float64) Axis {
	var above []float64
	for _, v := range values {
		if v > 0 {
			above = append(above, v)
		}
	}
	lo, hi := limits(above)
	if len(above) == 0 {
		lo, hi = 1, 10
	}
	pad := math.Max(1.3, math.Pow(hi/lo, 0.06))
	return Axis{title, lo / pad, hi * pad, logScale{}, logTicks{label: label}}
}

// Percentiles returns an axis of quantiles from 0 to end, which must be below 1.
// Each further nine has the same length: 90 %, 99 % and 99.9 % are equally far
// apart.
func Percentiles(end float64) Axis {
	return Axis{"", 0, Quantile(Nines(end) + 0.05), ninesScale{}, ninesTicks{}}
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
	style := axis.Tick.Label
	a.setMaxTicks(int(length / 40))
	a.ticks = spacedTicks{Ticker: a.ticks, scale: a.scale, length: length, width: style.Width}
	a.apply(axis)
}

// applyY configures the Y axis of a plot of the given height.
func (a Axis) applyY(axis *plot.Axis, length vg.Length) {
	a.setMaxTicks(int(length / 20))
	a.apply(axis)
}

func (a *Axis) setMaxTicks(maxTicks int) {
	switch ticks := a.ticks.(type) {
	case linearTicks:
		a.ticks = linearTicks{ticks.label, maxTicks}
	case logTicks:
		a.ticks = logTicks{ticks.label, maxTicks}
	}
}

func (a Axis) apply(axis *plot.Axis) {
	axis.Label.Text = a.Title
	axis.Min = a.lo
	axis.Max = a.hi
	axis.Scale = a.scale
	axis.Tick.Marker = a.ticks
}

// newPlot returns a plot in the style of the figures. It has grid lines for the
// horizontal axis and, if both is set, also for the vertical one.
func newPlot(both bool) *plot.Plot {
	p := plot.New()
	p.BackgroundColor = nil
	for _, axis := range []*plot.Axis{&p.X, &p.Y} {
		axis.LineStyle = Stroke(0.6, mutedColor)
		axis.Padding = 0
		axis.Tick.LineStyle = Stroke(0.6, mutedColor)
		axis.Tick.Length = 4
		axis.Label.Padding = 3
		label, tick := textStyle(9, mutedColor), textStyle(8.5, textColor)
		label.XAlign, label.YAlign = axis.Label.TextStyle.XAlign, axis.Label.TextStyle.YAlign
		tick.XAlign, tick.YAlign = axis.Tick.Label.XAlign, axis.Tick.Label.YAlign
		axis.Label.TextStyle = label
		axis.Tick.Label = tick
	}
	grid := &plotter.Grid{Vertical: Stroke(0.5, gridGray)}
	if both {
		grid.Horizontal = grid.Vertical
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
