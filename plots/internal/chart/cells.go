package chart

import (
	"image/color"
	"math"

	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// each calls fn for every row that has a cell in the column.
func (r Rows) each(column int, fn func(i int, cell Cell)) {
	for i, row := range r.Rows {
		if column < len(row.Cells) {
			fn(i, row.Cells[column])
		}
	}
}

// drawTexts writes the texts of a column, aligned to the right.
func (r Rows) drawTexts(c draw.Canvas, column int, area vg.Rectangle, centers []vg.Length) {
	_, size, _ := r.sizes()
	align, x := draw.XRight, area.Max.X
	title := r.title(column, area.Size().X)
	for i, line := range title.lines {
		drawText(c, aligned(title.style, align), x, area.Max.Y+6+vg.Length(len(title.lines)-1-i)*leading(title.style), line)
	}
	if swatch := r.Columns[column].Fill; swatch != nil {
		right := x - title.style.Width(title.lines[len(title.lines)-1]) - 3
		fillOutlined(c, swatch, vg.Rectangle{Min: vg.Point{X: right - 8, Y: area.Max.Y + 5.5},
			Max: vg.Point{X: right, Y: area.Max.Y + 13.5}})
	}
	r.each(column, func(i int, cell Cell) {
		drawTextCentered(c, aligned(textStyle(size, textColor), align), x, centers[i], cell.Text)
	})
}

// drawBars draws stacked bars that start at zero.
func (r Rows) drawBars(c draw.Canvas, column int, area vg.Rectangle, centers []vg.Length) {
	var totals []float64
	r.each(column, func(_ int, cell Cell) {
		total := 0.0
		for _, part := range cell.Parts {
			total += part.Length
		}
		totals = append(totals, total)
	})
	x := r.place(c, Linear("", Duration, totals...), area)
	r.each(column, func(i int, cell Cell) {
		from := 0.0
		for _, part := range cell.Parts {
			fillOutlined(c, part.Fill, vg.Rectangle{
				Min: vg.Point{X: x(from), Y: centers[i] - 7}, Max: vg.Point{X: x(from + part.Length), Y: centers[i] + 7},
			})
			from += part.Length
		}
	})
	drawText(c, bold(textStyle(10.5, textColor)), area.Min.X, area.Max.Y+6, r.Columns[column].Title)
}

// drawDots draws dots with their intervals, and a vertical line at zero.
func (r Rows) drawDots(c draw.Canvas, column int, area vg.Rectangle, centers []vg.Length) {
	var ends, values []float64
	r.each(column, func(_ int, cell Cell) {
		if !math.IsNaN(cell.Value) {
			values = append(values, cell.Value)
			ends = append(ends, cell.Value, cell.Low, cell.High)
		}
	})
	x := r.place(c, signed(values, ends), area)
	zero := x(0)
	c.StrokeLine2(Stroke(1.5, mutedColor), zero, area.Min.Y, zero, area.Max.Y)
	drawText(c, bold(textStyle(14, textColor)), area.Min.X, area.Max.Y+22, r.Columns[column].Title)
	style := textStyle(11.5, mutedColor)
	drawText(c, style, min(zero, area.Max.X-style.Width(r.Columns[column].Zero)), area.Max.Y+5, r.Columns[column].Zero)
	r.each(column, func(i int, cell Cell) { r.drawDot(c, cell, r.Rows[i].Color, x, area, centers[i]) })
}

// drawDot draws a dot with its text above. The text does not touch the line at
// zero. If the interval contains zero, the dot is hollow and the text is light.
func (r Rows) drawDot(c draw.Canvas, cell Cell, clr color.Color, x func(float64) vg.Length, area vg.Rectangle,
	middle vg.Length) {
	_, size, _ := r.sizes()
	if math.IsNaN(cell.Value) {
		drawTextCentered(c, textStyle(size, mutedColor), x(0)+5, middle, cell.Text)
		return
	}
	at := vg.Point{X: x(cell.Value), Y: middle - 0.7*size}
	interval := cell.Low < cell.High
	if interval {
		c.StrokeLine2(Stroke(2.5, clr), x(cell.Low), at.Y, x(cell.High), at.Y)
	}
	c.DrawGlyph(draw.GlyphStyle{Color: clr, Radius: 0.43 * size, Shape: draw.CircleGlyph{}}, at)
	style := bold(textStyle(size, textColor))
	if interval && cell.Low <= 0 && cell.High >= 0 {
		c.DrawGlyph(draw.GlyphStyle{Color: color.White, Radius: 0.24 * size, Shape: draw.CircleGlyph{}}, at)
		style = textStyle(size, mutedColor)
	}
	width := style.Width(cell.Text)
	left := at.X - width/2
	if left < x(0)+5 && left+width > x(0)-5 {
		left = x(0) + 5
	}
	drawText(c, style, max(area.Min.X, min(left, area.Max.X-width)), middle+0.26*size, cell.Text)
}

// place draws the axis and the grid of a column. It returns a function that
// converts values to positions.
func (r Rows) place(c draw.Canvas, axis Axis, area vg.Rectangle) (x func(float64) vg.Length) {
	p := newPlot(false)
	p.HideY()
	p.Y.Min, p.Y.Max = 0, 1
	p.X.Tick.Label.Font.Size = 10
	axis.applyX(&p.X, area.Size().X)
	x, _ = place(p, c, area)
	return x
}

func fill(c draw.Canvas, clr color.Color, r vg.Rectangle) {
	c.SetColor(clr)
	c.Fill(r.Path())
}

func fillOutlined(c draw.Canvas, clr color.Color, r vg.Rectangle) {
	fill(c, clr, r)
	c.SetLineStyle(Stroke(0.5, textColor))
	c.Stroke(r.Path())
}
