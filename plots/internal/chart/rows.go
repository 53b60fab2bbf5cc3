package chart

import (
	"cmp"
	"image/color"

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
	maxRowNames  vg.Length = 142
	rowGap       vg.Length = 14 // between two columns
	rowFoot      vg.Length = 18
	rowMinHeight vg.Length = 18
	rowNameFont  vg.Length = 10.5
	rowFont      vg.Length = 9
)

func (r Rows) headerHeight() vg.Length {
	lines := 1
	for i, width := range r.widths(bodyWidth - r.namesWidth() + rowGap - 4) {
		lines = max(lines, len(r.title(i, width-rowGap).lines)+min(len(r.Columns[i].Legend), 1))
	}
	return 7 + vg.Length(lines)*13
}

func (r Rows) title(column int, width vg.Length) paragraph {
	return wrap(bold(textStyle(rowFont, textColor)), r.Columns[column].Title, width)
}

// namesWidth returns the width of the first column, with the gap after it.
func (r Rows) namesWidth() (width vg.Length) {
	for _, row := range r.Rows {
		for _, p := range r.name(row) {
			for _, line := range p.lines {
				width = max(width, p.style.Width(line))
			}
		}
	}
	return width + 14
}

// name returns the text at the start of a row.
func (r Rows) name(row Row) []paragraph {
	const width = maxRowNames - 14
	all := []paragraph{wrap(bold(textStyle(rowNameFont, textColor)), row.Name, width)}
	if row.Detail != "" {
		all = append(all, wrap(textStyle(rowFont, mutedColor), row.Detail, width))
	}
	return all
}

func (row Row) headingHeight() vg.Length {
	if row.Heading == "" {
		return 0
	}
	return 24
}

func (r Rows) rowHeight(row Row) vg.Length {
	return max(rowMinHeight, heightOf(r.name(row))+5)
}

func (r Rows) height() vg.Length {
	height := r.headerHeight() + rowFoot
	for _, row := range r.Rows {
		height += row.headingHeight() + r.rowHeight(row)
	}
	return height
}

// widths returns the widths of the columns, including the gap after each.
func (r Rows) widths(all vg.Length) []vg.Length {
	var weights float64
	for _, column := range r.Columns {
		weights += cmp.Or(column.Weight, 1)
	}
	widths := make([]vg.Length, len(r.Columns))
	for i, column := range r.Columns {
		widths[i] = all * vg.Length(cmp.Or(column.Weight, 1)/weights)
	}
	return widths
}

func (r Rows) draw(c draw.Canvas) {
	rowNames := r.namesWidth()
	centers := make([]vg.Length, len(r.Rows))
	bottom := c.Max.Y - r.headerHeight()
	for i, row := range r.Rows {
		bottom -= row.headingHeight()
		top := bottom
		bottom -= r.rowHeight(row)
		centers[i] = (top + bottom) / 2
		if i%2 == 0 {
			fill(c, bandGray, vg.Rectangle{Min: vg.Point{X: c.Min.X, Y: bottom}, Max: vg.Point{X: c.Max.X, Y: top}})
		}
		name := r.name(row)
		drawParagraphs(c, name, c.Min.X+4, centers[i]+heightOf(name)/2)
		style := textStyle(rowFont, mutedColor)
		drawTextCentered(c, style, c.Min.X+rowNames, centers[i], truncate(style, row.Placeholder, c.Size().X-rowNames-4))
	}
	left := c.Min.X + rowNames
	for i, width := range r.widths(c.Max.X - left + rowGap - 4) {
		area := vg.Rectangle{Min: vg.Point{X: left, Y: bottom},
			Max: vg.Point{X: left + width - rowGap, Y: c.Max.Y - r.headerHeight()}}
		r.drawBars(c, i, area, centers)
		left += width
	}
	for i, row := range r.Rows { // last, to cover the grid
		if row.Heading != "" {
			top := centers[i] + r.rowHeight(row)/2
			fill(c, color.White, vg.Rectangle{Min: vg.Point{X: c.Min.X, Y: top},
				Max: vg.Point{X: c.Max.X + 1, Y: top + row.headingHeight() + 0.5}})
			style := bold(textStyle(rowFont+0.5, mutedColor))
			drawText(c, style, c.Min.X+4, top+6, truncate(style, row.Heading, c.Size().X-4))
		}
	}
}
