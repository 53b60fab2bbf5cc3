package plots

import (
	"image/color"
	"maps"

	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"

	"lockcost/plots/internal/chart"
	"lockcost/results/latency"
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
	"redisson":   {chart.Vermillion, 0},
	"ping":       {chart.Gray, 0},

	"setnx-then-wait": {chart.Purple, 5},
	"intent":          {chart.SkyBlue, 2},
	"order-intent":    {chart.Blue, 4},
	"insert-first":    {chart.Black, 4},
}

// fallbackColors are for paths that are not in fixedStyles.
var fallbackColors = []color.Color{chart.SkyBlue, chart.Purple, chart.Black, chart.Green, chart.Orange,
	chart.Vermillion, chart.Blue}

// stylesOf assigns one style per path name, the same under all conditions. Variants of a
// path share its color and differ in their dash pattern.
func stylesOf(entries []latency.Entry) map[string]style {
	byName, next := map[string]style{}, maps.Clone(fixedStyles)
	for _, e := range entries {
		if _, done := byName[e.Name()]; done {
			continue
		}
		s, known := next[e.Path]
		if spare := len(next) - len(fixedStyles); !known {
			s = style{fallbackColors[spare%len(fallbackColors)], spare % len(dashPatterns)}
		}
		byName[e.Name()], next[e.Path] = s, style{s.color, (s.dashes + 1) % len(dashPatterns)}
	}
	return byName
}

func (l style) stroke(width vg.Length) draw.LineStyle {
	return chart.Stroke(width, l.color, dashPatterns[l.dashes]...)
}
