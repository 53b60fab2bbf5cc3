package plots

import (
	"image/color"
	"strings"

	"lockcost/plots/internal/chart"
	"lockcost/plots/safetytext"
	"lockcost/results/safety"
)

// The background colors of the safety matrix. Black text is readable on them, and they differ in grayscale too.
var (
	chargedFill  = color.RGBA{R: 0xdc, G: 0x73, B: 0x26, A: 0xff}
	noGrantsFill = color.RGBA{R: 0xc9, G: 0xc3, B: 0xe6, A: 0xff}
	harmFill     = color.RGBA{R: 0xf7, G: 0xd6, B: 0x8c, A: 0xff}
	cleanFill    = color.RGBA{R: 0xe3, G: 0xf1, B: 0xfb, A: 0xff}
)

// safetyPage draws the safety matrix.
func safetyPage(r *safety.Failover) chart.Page {
	matrix := safety.Matrix(r)
	if len(matrix) == 0 {
		return failoverPage(r, safetytext.MatrixTitle, "No trial has finished.", chart.Panels{})
	}
	classes := safetytext.Classes(matrix)
	var grid chart.Grid
	for _, class := range classes {
		grid.Columns = append(grid.Columns, class.Title())
	}
	for _, s := range matrix {
		row := chart.GridRow{Name: strings.ReplaceAll(s.Path, ":", " ")}
		for _, class := range classes {
			row.Cells = append(row.Cells, safetyCell(s.Cells[class]))
		}
		grid.Rows = append(grid.Rows, row)
	}
	page := failoverPage(r, safetytext.MatrixTitle,
		"The faults are scripted: a cell shows what can happen, not how often.", grid)
	if legend := safetytext.Legend(matrix); len(legend) > 0 {
		page.Notes = []string{strings.Join(legend, " ")}
	}
	return page
}

func safetyCell(c safety.Cell) chart.GridCell {
	name := safetytext.Cell(c)
	switch {
	case c.Has(safety.ChargedTwice):
		return chart.GridCell{Text: name, Fill: chargedFill, Bold: true}
	case c.Harms != nil:
		return chart.GridCell{Text: name, Fill: harmFill}
	case c.Tested && (c.NoGrants || c.NoReplica):
		return chart.GridCell{Text: name, Fill: noGrantsFill}
	case c.Tested:
		return chart.GridCell{Text: name, Fill: cleanFill}
	}
	return chart.GridCell{Text: name}
}
