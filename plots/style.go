package plots

import (
	"image/color"

	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"

	"lockcost/plots/internal/chart"
)

// style distinguishes a path by color, and by dash pattern for grayscale print.
type style struct {
	color  color.Color
	dashes int // index in dashPatterns
}

// dashPatterns are ordered from solid to sparse.
var dashPatterns = [][]vg.Length{nil, {7, 2.5}, {2, 2}, {8, 2, 2, 2}, {4, 2}, {10, 2, 2, 2, 2, 2}, {1, 3}}

// fixedStyles keeps the style of the common paths the same in every figure.
var fixedStyles = map[string]style{
	"setnx":      {chart.Blue, 0},
	"setnx-wait": {chart.Vermillion, 1},
	"fencing":    {chart.Green, 3},
	"idempotent": {chart.Orange, 2},
	"combined":   {chart.Purple, 4},
	"watchdog":   {chart.SkyBlue, 5},
	"redlock":    {chart.Black, 0},
	"etcd":       {chart.Purple, 0},
	"zookeeper":  {chart.Green, 2},
	"waitaof":    {chart.Orange, 4},
	"optimistic": {chart.Black, 3},
	"ping":       {chart.Gray, 0},
}

// fallbackColors are for paths that are not in fixedStyles.
var fallbackColors = []color.Color{chart.SkyBlue, chart.Purple, chart.Black, chart.Green, chart.Orange,
	chart.Vermillion, chart.Blue}

// palette records the styles assigned to each path. Variants of a path share its color and
// differ in their dash pattern.
type palette map[string][]style

func (l palette) next(path string) style {
	s, known := fixedStyles[path]
	if assigned := l[path]; len(assigned) > 0 {
		s = assigned[0]
	} else if !known {
		spare := 0
		for other := range l {
			if _, known := fixedStyles[other]; !known {
				spare++
			}
		}
		s = style{fallbackColors[spare%len(fallbackColors)], spare}
	}
	s.dashes = (s.dashes + len(l[path])) % len(dashPatterns)
	l[path] = append(l[path], s)
	return s
}

func (l style) stroke(width vg.Length) draw.LineStyle {
	return chart.Stroke(width, l.color, dashPatterns[l.dashes]...)
}
