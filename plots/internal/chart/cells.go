package chart

import (
	"image/color"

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

// drawTitle writes the title of a column, with its legend below.
func (r Rows) drawTitle(c draw.Canvas, column int, area vg.Rectangle) {
	title := r.title(column, area.Size().X)
	drawParagraphs(c, []paragraph{title}, area.Min.X, area.Max.Y+r.headerHeight()-3)
	left, style := area.Min.X, textStyle(rowFont, mutedColor)
	for _, part := range r.Columns[column].Legend {
		fillOutlined(c, part.Fill, vg.Rectangle{Min: vg.Point{X: left, Y: area.Max.Y + 5},
			Max: vg.Point{X: left + 7, Y: area.Max.Y + 12}})
		drawText(c, style, left+10, area.Max.Y+5.5, part.Name)
		left += style.Width(part.Name) + 20
	}
}

// drawBars draws stacked bars that start at zero, each with its text at the end.
func (r Rows) drawBars(c draw.Canvas, column int, area vg.Rectangle, centers []vg.Length) {
	const gap = 4
	style := textStyle(rowFont, textColor)
	r.drawTitle(c, column, area)
	var totals []float64
	var textWidth vg.Length
	r.each(column, func(_ int, cell Cell) {
		total := 0.0
		for _, part := range cell.Parts {
			total += part.Length
		}
		totals = append(totals, total)
		textWidth = max(textWidth, style.Width(cell.Text))
	})
	area.Max.X -= textWidth
	x := r.place(c, Linear("", Duration, totals...), area)
	r.each(column, func(i int, cell Cell) {
		from := 0.0
		for _, part := range cell.Parts {
			fillOutlined(c, part.Fill, vg.Rectangle{
				Min: vg.Point{X: x(from), Y: centers[i] - 0.6*rowFont},
				Max: vg.Point{X: x(from + part.Length), Y: centers[i] + 0.6*rowFont},
			})
			from += part.Length
		}
		drawTextCentered(c, style, x(from)+gap, centers[i], cell.Text)
	})
}

// place draws the axis and the grid of a column. It returns a function that
// converts values to positions.
func (r Rows) place(c draw.Canvas, axis Axis, area vg.Rectangle) (x func(float64) vg.Length) {
	p := newPlot(false)
	p.HideY()
	p.Y.Min, p.Y.Max = 0, 1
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
