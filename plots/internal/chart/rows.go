package chart

import (
	"cmp"
	"image/color"

	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// Rows is a table in which each row has a name and one cell per column. The text is
// large enough for a slide.
type Rows struct {
	Columns []Column
	Rows    []Row
	Dense   bool // smaller text, if there are more rows than fit on a slide
}

// Column is a column beside the names.
type Column struct {
	Kind   ColumnKind
	Title  string
	Legend []Part      // for Bars: the names and colors of the parts
	Weight float64     // for Bars: relative width; 0 means 1
	Fill   color.Color // for Texts: the color of the bar parts that the numbers belong to; nil for none
}

// ColumnKind selects how a column draws its cells.
type ColumnKind int

// The kinds of columns.
const (
	Texts ColumnKind = iota // only the text
	Bars                    // a stacked bar, and the text
)

// Row is one row.
type Row struct {
	Heading      string // a line above the row that starts a group; "" for none
	Name, Detail string
	Warning      string // below the name, in the warning color
	Cells        []Cell // one for each column
	Placeholder  string // a text that replaces the cells
}

// Cell is the content of one row in one column. All durations are in nanoseconds.
type Cell struct {
	Text  string
	Parts []Part // for Bars, from left to right
}

// Part is one part of a stacked bar, in nanoseconds.
type Part struct {
	Name   string // for a legend
	Length float64
	Fill   color.Color
}

// Sizes of the rows, in points.
const (
	maxRowNames vg.Length = 142
	rowGap      vg.Length = 14 // between two columns
	rowFoot     vg.Length = 18
	rowNumber   vg.Length = 58 // width of a column of texts beside a chart
)

// sizes returns the font sizes of names and of other text, and the minimum height
// of a row.
func (r Rows) sizes() (name, text, minHeight vg.Length) {
	name, text, minHeight = 14, 11.5, 26
	if r.Dense {
		name, text, minHeight = 10.5, 9, 18
	}
	return name, text, minHeight
}

func (r Rows) headerHeight() vg.Length {
	lines := 1
	for i, width := range r.widths(bodyWidth - r.namesWidth() + rowGap - 4) {
		lines = max(lines, len(r.title(i, width-rowGap).lines)+min(len(r.Columns[i].Legend), 1))
	}
	return 7 + vg.Length(lines)*13
}

func (r Rows) title(column int, width vg.Length) paragraph {
	_, size, _ := r.sizes()
	return wrap(bold(textStyle(min(size, 10.5), textColor)), r.Columns[column].Title, width)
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
	name, text, _ := r.sizes()
	all := []paragraph{wrap(bold(textStyle(name, textColor)), row.Name, width)}
	if row.Detail != "" {
		all = append(all, wrap(textStyle(text, mutedColor), row.Detail, width))
	}
	if row.Warning != "" {
		all = append(all, wrap(bold(textStyle(text, Vermillion)), row.Warning, width))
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
	_, _, minHeight := r.sizes()
	return max(minHeight, heightOf(r.name(row))+5)
}

func (r Rows) height() vg.Length {
	height := r.headerHeight() + rowFoot
	for _, row := range r.Rows {
		height += row.headingHeight() + r.rowHeight(row)
	}
	return height
}

// widths returns the widths of the columns, including the gap after each. Texts
// beside a chart get the width that they need. The other columns share the rest.
func (r Rows) widths(all vg.Length) []vg.Length {
	var weights float64
	for _, column := range r.Columns {
		if column.Kind == Texts {
			all -= rowNumber
		} else {
			weights += cmp.Or(column.Weight, 1)
		}
	}
	widths := make([]vg.Length, len(r.Columns))
	for i, column := range r.Columns {
		widths[i] = rowNumber
		if column.Kind != Texts {
			widths[i] = all * vg.Length(cmp.Or(column.Weight, 1)/weights)
		}
	}
	return widths
}

func (r Rows) draw(c draw.Canvas) {
	if len(r.Rows) == 0 {
		drawText(c, textStyle(11.5, mutedColor), c.Min.X, c.Max.Y-r.headerHeight(), "There is nothing to draw.")
		return
	}
	_, text, _ := r.sizes()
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
		style := textStyle(text, mutedColor)
		drawTextCentered(c, style, c.Min.X+rowNames, centers[i], truncate(style, row.Placeholder, c.Size().X-rowNames-4))
	}
	left := c.Min.X + rowNames
	for i, width := range r.widths(c.Max.X - left + rowGap - 4) {
		area := vg.Rectangle{Min: vg.Point{X: left, Y: bottom},
			Max: vg.Point{X: left + width - rowGap, Y: c.Max.Y - r.headerHeight()}}
		switch r.Columns[i].Kind {
		case Bars:
			r.drawBars(c, i, area, centers)
		default:
			r.drawTexts(c, i, area, centers)
		}
		left += width
	}
	for i, row := range r.Rows { // last, to cover the grid
		if row.Heading != "" {
			top := centers[i] + r.rowHeight(row)/2
			fill(c, color.White, vg.Rectangle{Min: vg.Point{X: c.Min.X, Y: top},
				Max: vg.Point{X: c.Max.X + 1, Y: top + row.headingHeight() + 0.5}})
			style := bold(textStyle(text+0.5, mutedColor))
			drawText(c, style, c.Min.X+4, top+6, truncate(style, row.Heading, c.Size().X-4))
		}
	}
}
