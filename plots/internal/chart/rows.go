package chart

import (
	"image/color"
	"slices"

	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// Rows is a set of horizontal bar charts side by side, which share the names of their rows.
type Rows struct {
	Rows    []Row
	Columns []Column
	// Question, unless it is "", heads a last column that has the rows' answers.
	Question string
}

// Row names a row.
type Row struct {
	Name, Detail string
	Mark         string // highlights the row, and stands below its name; optional
	Answer       string // to Rows.Question
}

// Column is a bar chart with an axis of its own.
type Column struct {
	Title, Detail string
	Cells         [][]Bar // the bars of each row
	Wide          bool    // it gets half as much room again as the others
}

// Empty reports whether the column has nothing to draw but text.
func (c Column) Empty() bool {
	return !slices.ContainsFunc(slices.Concat(c.Cells...), func(b Bar) bool { return b.Value != 0 || b.Worst })
}

// The colors of a row with a Mark.
var (
	markColor = color.RGBA{R: 0x00, G: 0x6b, B: 0x4f, A: 0xff}
	markBand  = color.RGBA{R: 0xe0, G: 0xf3, B: 0xec, A: 0xff}
)

// Sizes of the rows, in points.
const (
	maxRowName  vg.Length = 225
	answerWidth vg.Length = 132
	rowGap      vg.Length = 14 // between two columns
	rowHead     vg.Length = 36
	rowFoot     vg.Length = 14
	rowFont     vg.Length = 12
	detailFont  vg.Length = 9.5
)

func (row Row) name() textBlock {
	style := bold(textStyle(rowFont, textColor))
	if style.Width(row.Name) > maxRowName {
		style.Font.Size = detailFont
	}
	b := textBlock{}.add(style, maxRowName, row.Name).add(textStyle(detailFont, mutedColor), maxRowName, row.Detail)
	if row.Mark != "" {
		b = b.add(bold(textStyle(rowFont, markColor)), maxRowName, row.Mark)
	}
	return b
}

func (row Row) answer() textBlock {
	style := textStyle(rowFont, textColor)
	if row.Mark != "" {
		style = bold(style)
	}
	return textBlock{}.add(style, answerWidth-rowGap, row.Answer)
}

func (c Column) weight() vg.Length {
	if c.Wide {
		return 1.5
	}
	return 1
}

// rowHeight returns the height that the fullest row needs.
func (r Rows) rowHeight() (height vg.Length) {
	for i, row := range r.Rows {
		height = max(height, row.name().height)
		for _, column := range r.Columns {
			height = max(height, heightOf(column.Cells[i]...))
		}
	}
	return height + 4
}

func (r Rows) height() vg.Length {
	return rowHead + rowFoot + vg.Length(len(r.Rows))*r.rowHeight()
}

// draw stretches the rows to the height of the canvas.
func (r Rows) draw(c draw.Canvas) {
	left, top, bottom := c.Min.X, c.Max.Y-rowHead, c.Min.Y+rowFoot
	height := (top - bottom) / vg.Length(len(r.Rows))
	for i, row := range r.Rows {
		name, y := row.name(), top-vg.Length(i)*height
		if row.Mark != "" {
			fill(c, markBand, box(c.Min.X, y-height, c.Max.X, y))
		} else if i%2 == 0 {
			fill(c, bandGray, box(c.Min.X, y-height, c.Max.X, y))
		}
		name.draw(c, c.Min.X+4, y-(height-name.height)/2)
		left = max(left, c.Min.X+name.width+8)
	}
	right, weights := c.Max.X, vg.Length(0)
	if r.Question != "" {
		right -= answerWidth
		fill(c, color.White, box(right+2, bottom, right+rowGap-4, top+1))
		textBlock{}.add(bold(textStyle(rowFont+0.5, textColor)), answerWidth-rowGap, r.Question).
			draw(c, right+rowGap, c.Max.Y-4)
		for i, row := range r.Rows {
			row.answer().draw(c, right+rowGap, top-vg.Length(i)*height-(height-row.answer().height)/2)
		}
	}
	for _, column := range r.Columns {
		weights += column.weight()
	}
	unit := (right - left) / weights
	for _, column := range r.Columns {
		width := unit * column.weight()
		fill(c, color.White, box(left+2, bottom, left+rowGap-4, top+1))
		column.draw(c, box(left+rowGap, bottom, left+width-2, top))
		left += width
	}
}

func (c Column) draw(canvas draw.Canvas, area vg.Rectangle) {
	muted := textStyle(detailFont, mutedColor)
	head := canvas.Max.Y - rowHead
	drawText(canvas, bold(textStyle(rowFont+0.5, textColor)), area.Min.X, head+20, c.Title)
	drawText(canvas, textStyle(detailFont+1, textColor), area.Min.X, head+6, c.Detail)
	bars, left := slices.Concat(c.Cells...), area.Min.X
	for _, b := range bars {
		area.Min.X = max(area.Min.X, left+muted.Width(b.Tag)+4)
	}
	scale := scaleOf(bars, area)
	scale.draw(canvas)
	height := area.Size().Y / vg.Length(len(c.Cells))
	for i, cell := range c.Cells {
		gap := (height - heightOf(cell...)) / vg.Length(len(cell)+2)
		y := area.Max.Y - vg.Length(i)*height - 1.5*gap
		for _, b := range cell {
			center := y - heightOf(b)/2
			drawTextCentered(canvas, muted, left, center, b.Tag)
			b.draw(canvas, scale, center)
			y -= heightOf(b) + gap
		}
	}
}
