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
}

// Row names a row. The note is below the detail, and stands out more.
type Row struct{ Name, Detail, Note string }

// Column is a bar chart with an axis of its own.
type Column struct {
	Title, Detail string
	Note          string  // a further line below the detail; optional
	Cells         [][]Bar // the bars of each row
}

// Empty reports whether the column has nothing to draw but text.
func (c Column) Empty() bool {
	return !slices.ContainsFunc(slices.Concat(c.Cells...), func(b Bar) bool { return b.Value != 0 || b.Worst })
}

// Sizes of the rows, in points.
const (
	maxRowName vg.Length = 225
	rowGap     vg.Length = 14 // between two columns
	rowHead    vg.Length = 36
	rowFoot    vg.Length = 14
	rowFont    vg.Length = 12
	detailFont vg.Length = 9.5
)

func (row Row) name() textBlock {
	style := bold(textStyle(rowFont, textColor))
	if style.Width(row.Name) > maxRowName {
		style.Font.Size = detailFont
	}
	b := textBlock{}.add(style, maxRowName, row.Name).add(textStyle(detailFont, mutedColor), maxRowName, row.Detail)
	if row.Note != "" {
		b = b.add(bold(textStyle(detailFont, textColor)), maxRowName, row.Note)
	}
	return b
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

// headHeight returns the height of the columns' headings.
func (r Rows) headHeight() vg.Length {
	if slices.ContainsFunc(r.Columns, func(c Column) bool { return c.Note != "" }) {
		return rowHead + rowFont
	}
	return rowHead
}

func (r Rows) height() vg.Length {
	return r.headHeight() + rowFoot + vg.Length(len(r.Rows))*r.rowHeight()
}

// draw stretches the rows to the height of the canvas.
func (r Rows) draw(c draw.Canvas) {
	left, top, bottom := c.Min.X, c.Max.Y-r.headHeight(), c.Min.Y+rowFoot
	height := (top - bottom) / vg.Length(len(r.Rows))
	for i, row := range r.Rows {
		name, y := row.name(), top-vg.Length(i)*height
		if i%2 == 0 {
			fill(c, bandGray, box(c.Min.X, y-height, c.Max.X, y))
		}
		name.draw(c, c.Min.X+4, y-(height-name.height)/2)
		left = max(left, c.Min.X+name.width+8)
	}
	width := (c.Max.X - left) / vg.Length(len(r.Columns))
	for _, column := range r.Columns {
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
	drawText(canvas, textStyle(detailFont, textColor), area.Min.X, head+6-rowFont, c.Note)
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
