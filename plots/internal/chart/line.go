package chart

import (
	"image/color"
	"math"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/plotter"
	"gonum.org/v1/plot/text"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// Line is one line of a panel.
type Line struct {
	Name    string // written at the end of the line; "" for none
	Detail  string // below the name
	Warning string // after the name, in the warning color
	Stroke  draw.LineStyle
	Dots    bool // draw a dot at every point, not only at isolated ones
	Points  []Point
}

// Point is a point of a line.
type Point struct {
	X, Y   float64 // Y is NaN if there is no value, which leaves a gap in the line
	Symbol Symbol
}

// Symbol is the shape of a Point.
type Symbol int

// The symbols.
const (
	Disk Symbol = iota
	Ring
	Cross
)

// YValues returns the Y values of all points, for sizing an axis.
func YValues(lines ...Line) (all []float64) {
	for _, line := range lines {
		for _, p := range line.Points {
			all = append(all, p.Y)
		}
	}
	return all
}

// segments splits the line at NaN points.
func (l Line) segments() (all []plotter.XYs) {
	joins := false
	for _, p := range l.Points {
		if math.IsNaN(p.Y) {
			joins = false
			continue
		}
		if !joins {
			all = append(all, nil)
		}
		joins = true
		all[len(all)-1] = append(all[len(all)-1], plotter.XY{X: p.X, Y: p.Y})
	}
	return all
}

// end returns the last point that has a value. The line must have one.
func (l Line) end() plotter.XY {
	segments := l.segments()
	last := segments[len(segments)-1]
	return last[len(last)-1]
}

func (l Line) textStyles() (name, detail, warning text.Style) {
	return textStyle(9, textColor), textStyle(8, mutedColor), bold(textStyle(8, Vermillion))
}

// label breaks the name and the detail into lines. The warning follows the first line of the name.
func (l Line) label() (names, details []string) {
	name, detail, warning := l.textStyles()
	return wrap(name, l.Name, maxLabelWidth-4-warning.Width(l.Warning)), wrap(detail, l.Detail, maxLabelWidth)
}

// draw draws the line with its disks. Its other symbols are left to drawSymbols.
func (l Line) draw(c draw.Canvas, p *plot.Plot) {
	x, y := p.Transforms(&c)
	for _, segment := range l.segments() {
		if len(segment) > 1 {
			(&plotter.Line{XYs: segment, LineStyle: l.Stroke}).Plot(c, p)
		} else if !l.Dots {
			l.drawDot(c, vg.Point{X: x(segment[0].X), Y: y(segment[0].Y)}, Disk)
		}
	}
	l.drawSymbols(c, x, y, Disk)
}

// drawSymbols draws the points that have the given symbol.
func (l Line) drawSymbols(c draw.Canvas, x, y func(float64) vg.Length, symbol Symbol) {
	for _, point := range l.Points {
		if l.Dots && point.Symbol == symbol && !math.IsNaN(point.Y) {
			l.drawDot(c, vg.Point{X: x(point.X), Y: y(point.Y)}, symbol)
		}
	}
}

func (l Line) drawDot(c draw.Canvas, at vg.Point, symbol Symbol) {
	if symbol == Cross {
		const arm = 3.5
		stroke := draw.LineStyle{Color: l.Stroke.Color, Width: 1.8}
		c.StrokeLine2(stroke, at.X-arm, at.Y-arm, at.X+arm, at.Y+arm)
		c.StrokeLine2(stroke, at.X-arm, at.Y+arm, at.X+arm, at.Y-arm)
		return
	}
	c.DrawGlyph(draw.GlyphStyle{Color: l.Stroke.Color, Radius: 2.8, Shape: draw.CircleGlyph{}}, at)
	if symbol == Ring {
		c.DrawGlyph(draw.GlyphStyle{Color: color.White, Radius: 1.7, Shape: draw.CircleGlyph{}}, at)
	}
}
