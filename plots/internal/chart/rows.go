package chart

import (
	"cmp"
	"image/color"
	"slices"

	"gonum.org/v1/plot/plotter"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// Rows is a table in which each row has a name and one stacked bar per column.
type Rows struct {
	Columns []Column
	Rows    []Row
}

// Column is a column beside the names.
type Column struct {
	Title  string
	Legend []Part  // the names and colors of the parts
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
	Text  string
	Parts []Part // from left to right
}

// Part is one part of a stacked bar, in nanoseconds.
type Part struct {
	Name   string // for a legend
	Length float64
	Fill   color.Color
}

// Sizes of the rows, in points.
const (
	maxRowName   vg.Length = 128
	rowGap       vg.Length = 14 // between two columns
	rowFoot      vg.Length = 18
	rowMinHeight vg.Length = 18
	rowNameFont  vg.Length = 10.5
	rowFont      vg.Length = 9
)

// headerHeight returns the height of the column titles, and of the legend below them if there is one.
func (r Rows) headerHeight() vg.Length {
	if slices.ContainsFunc(r.Columns, func(c Column) bool { return c.Legend != nil }) {
		return 33
	}
	return 20
}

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
	total := r.headerHeight() + rowFoot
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
	bottom := c.Max.Y - r.headerHeight()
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
		area := box(left, bottom, right-rowGap, c.Max.Y-r.headerHeight())
		column.drawHeader(c, area)
		r.drawBars(c, i, area, centers)
		left = right
	}
}

// drawHeader writes the title at the top of c, and the legend just above the area.
func (column Column) drawHeader(c draw.Canvas, area vg.Rectangle) {
	left, style := area.Min.X, textStyle(rowFont, mutedColor)
	drawText(c, bold(textStyle(rowFont, textColor)), left, c.Max.Y-3-rowFont, column.Title)
	for _, part := range column.Legend {
		part.draw(c, box(left, area.Max.Y+5, left+7, area.Max.Y+12))
		drawText(c, style, left+10, area.Max.Y+5.5, part.Name)
		left += style.Width(part.Name) + 20
	}
}

// drawBars draws the axis of a column, and its bars, each with its text at the end.
func (r Rows) drawBars(c draw.Canvas, column int, area vg.Rectangle, centers []vg.Length) {
	style := textStyle(rowFont, textColor)
	cells, totals := make([]Cell, len(r.Rows)), make([]float64, len(r.Rows))
	right := area.Max.X
	for i, row := range r.Rows {
		if column < len(row.Cells) {
			cells[i] = row.Cells[column]
		}
		for _, part := range cells[i].Parts {
			totals[i] += part.Length
		}
		area.Max.X = min(area.Max.X, right-style.Width(cells[i].Text))
	}
	if !slices.ContainsFunc(totals, func(total float64) bool { return total > 0 }) { // an axis would have no scale
		for i, cell := range cells {
			drawTextCentered(c, style, area.Min.X+4, centers[i], cell.Text)
		}
		return
	}
	p := newPlot(&plotter.Grid{Vertical: gridLine})
	p.HideY()
	p.Y.Min, p.Y.Max = 0, 1
	Linear("", Duration, totals...).applyX(&p.X, area.Size().X)
	x, _ := place(p, c, area)
	for i, cell := range cells {
		from := 0.0
		for _, part := range cell.Parts {
			part.draw(c, box(x(from), centers[i]-0.6*rowFont, x(from+part.Length), centers[i]+0.6*rowFont))
			from += part.Length
		}
		drawTextCentered(c, style, x(from)+4, centers[i], cell.Text)
	}
}

func (p Part) draw(c draw.Canvas, r vg.Rectangle) {
	fill(c, p.Fill, r)
	c.SetLineStyle(Stroke(0.5, textColor))
	c.Stroke(r.Path())
}
