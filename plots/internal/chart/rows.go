package chart

import (
	"cmp"
	"fmt"
	"image/color"
	"slices"
	"strings"

	"gonum.org/v1/plot/plotter"
	"gonum.org/v1/plot/text"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// Rows is a table in which each row has a name and one bar per column.
type Rows struct {
	Columns []Column
	Rows    []Row
}

// Column is a column beside the names.
type Column struct {
	Title  string
	Weight float64 // relative width; 0 means 1
}

// Row is one row.
type Row struct {
	Heading      string // a line above the row that starts a group; "" for none
	Name, Detail string
	Cells        []Cell // one for each column
	Placeholder  string // a text that replaces the cells
}

// Cell is the content of one row in one column. All durations are in nanoseconds.
type Cell struct {
	Text      string
	Bold      bool
	Value     float64     // the end of the bar, which begins at zero
	Fill      color.Color // nil for no bar
	Low, High float64     // the ends of an error bar, which is drawn if they differ
}

// extent returns the ends of what the cell draws.
func (c Cell) extent() (left, right float64) { return min(0, c.Value, c.Low), max(0, c.Value, c.High) }

func (c Cell) style() text.Style {
	if c.Bold {
		return bold(textStyle(rowFont, textColor))
	}
	return textStyle(rowFont, textColor)
}

// Sizes of the rows, in points.
const (
	maxRowName   vg.Length = 128
	rowGap       vg.Length = 14 // between two columns
	rowHead      vg.Length = 20
	rowFoot      vg.Length = 18
	rowMinHeight vg.Length = 18
	rowNameFont  vg.Length = 10.5
	rowFont      vg.Length = 9
)

// layout returns the text at the start of the row, and the heights of its heading and of the rest.
func (row Row) layout() (name block, heading, height vg.Length) {
	name = name.add(bold(textStyle(rowNameFont, textColor)), maxRowName, row.Name)
	if row.Detail != "" {
		name = name.add(textStyle(rowFont, mutedColor), maxRowName, row.Detail)
	}
	if row.Heading != "" {
		heading = 24
	}
	return name, heading, max(rowMinHeight, name.height+5)
}

func (r Rows) height() vg.Length {
	total := rowHead + rowFoot
	for _, row := range r.Rows {
		_, heading, height := row.layout()
		total += heading + height
	}
	return total
}

func (r Rows) draw(c draw.Canvas) {
	left, weights := c.Min.X, 0.0
	for _, row := range r.Rows {
		name, _, _ := row.layout()
		left = max(left, c.Min.X+name.width+rowGap)
	}
	for _, column := range r.Columns {
		weights += cmp.Or(column.Weight, 1)
	}
	muted, headings := textStyle(rowFont, mutedColor), bold(textStyle(rowFont+0.5, mutedColor))
	centers := make([]vg.Length, len(r.Rows))
	bottom := c.Max.Y - rowHead
	for i, row := range r.Rows {
		name, heading, height := row.layout()
		top := bottom - heading
		bottom, centers[i] = top-height, top-height/2
		if i%2 == 0 {
			fill(c, bandGray, box(c.Min.X, bottom, c.Max.X, top))
		}
		name.draw(c, c.Min.X+4, centers[i]+name.height/2)
		drawTextCentered(c, muted, left, centers[i], truncate(muted, row.Placeholder, c.Max.X-left-4))
		if heading > 0 {
			defer func() { // draw last, to cover the grid
				fill(c, color.White, box(c.Min.X, top, c.Max.X+1, top+heading+0.5))
				drawText(c, headings, c.Min.X+4, top+6, truncate(headings, row.Heading, c.Size().X-4))
			}()
		}
	}
	all := c.Max.X - left + rowGap - 4
	for i, column := range r.Columns {
		right := left + all*vg.Length(cmp.Or(column.Weight, 1)/weights)
		area := box(left, bottom, right-rowGap, c.Max.Y-rowHead)
		drawText(c, bold(textStyle(rowFont, textColor)), left, c.Max.Y-3-rowFont, column.Title)
		r.drawBars(c, i, area, centers)
		left = right
	}
}

// drawBars draws the axis of a column, and its bars, each with its text at the end.
func (r Rows) drawBars(c draw.Canvas, column int, area vg.Rectangle, centers []vg.Length) {
	cells := make([]Cell, len(r.Rows))
	var ends []float64
	edge := area.Max.X
	for i, row := range r.Rows {
		if column < len(row.Cells) {
			cells[i] = row.Cells[column]
		}
		left, right := cells[i].extent()
		ends = append(ends, left, right)
		area.Max.X = min(area.Max.X, edge-cells[i].style().Width(cells[i].Text))
	}
	if !slices.ContainsFunc(ends, func(end float64) bool { return end != 0 }) { // an axis would have no scale
		for i, cell := range cells {
			drawTextCentered(c, cell.style(), area.Min.X+4, centers[i], cell.Text)
		}
		return
	}
	p := newPlot(&plotter.Grid{Vertical: gridLine})
	p.HideY()
	p.Y.Min, p.Y.Max = 0, 1
	Linear("", milliseconds, ends...).applyX(&p.X, area.Size().X)
	x, _ := place(p, c, area)
	c.StrokeLine2(Stroke(0.5, mutedColor), x(0), area.Min.Y, x(0), area.Max.Y)
	for i, cell := range cells {
		cell.draw(c, x, centers[i])
	}
}

// milliseconds labels a tick in the unit of the cells' texts.
func milliseconds(ns float64) string {
	if ns == 0 {
		return "0"
	}
	return strings.Replace(fmt.Sprintf("%.6g ms", ns/1e6), "-", "−", 1)
}

func (c Cell) draw(canvas draw.Canvas, x func(float64) vg.Length, y vg.Length) {
	if c.Fill != nil {
		fill(canvas, c.Fill, box(x(min(0, c.Value)), y-0.6*rowFont, x(max(0, c.Value)), y+0.6*rowFont))
	}
	if c.Low != c.High {
		line := Stroke(0.8, textColor)
		canvas.StrokeLine2(line, x(c.Low), y, x(c.High), y)
		for _, end := range []float64{c.Low, c.High} {
			canvas.StrokeLine2(line, x(end), y-2.5, x(end), y+2.5)
		}
	}
	_, right := c.extent()
	drawTextCentered(canvas, c.style(), x(right)+4, y, c.Text)
}
