package plots

import (
	"image/color"
	"strings"

	"lockcost/plots/internal/chart"
	"lockcost/plots/safetytext"
	"lockcost/plots/text"
	"lockcost/results/safety"
)

// The background colors of the safety matrix. Black text is readable on them, and they differ in grayscale too.
var (
	chargedFill  = color.RGBA{R: 0xdc, G: 0x73, B: 0x26, A: 0xff}
	noGrantsFill = color.RGBA{R: 0xc9, G: 0xc3, B: 0xe6, A: 0xff}
	harmFill     = color.RGBA{R: 0xf7, G: 0xd6, B: 0x8c, A: 0xff}
	cleanFill    = color.RGBA{R: 0xe3, G: 0xf1, B: 0xfb, A: 0xff}
)

// maxSafetyColumns is how many columns have room for the title of a scenario.
const maxSafetyColumns = 6

// safetyPage draws the safety matrix of the faults that were run.
func safetyPage(r *safety.Failover) chart.Page {
	matrix := safety.Matrix(r)
	faults := safetytext.ClassesRun(r)
	var outside []string
	for _, fault := range safetytext.Unclassified(r) {
		if len(faults) < maxSafetyColumns {
			faults = append(faults, fault)
		} else {
			outside = append(outside, "Outside the matrix: "+fault.Sentence(matrix))
		}
	}
	if len(faults) == 0 {
		return failoverPage(r, safetytext.MatrixTitle, "No trial has a result.", chart.Panels{})
	}
	var grid chart.Grid
	for _, fault := range faults {
		grid.Columns = append(grid.Columns, fault.Title)
	}
	for _, s := range matrix {
		label := text.OwnLabel(s.Path)
		row := chart.GridRow{Name: label.Name, Detail: label.Beside(s.Path)}
		for _, fault := range faults {
			row.Cells = append(row.Cells, safetyCell(fault.Cells[s.Path]))
		}
		grid.Rows = append(grid.Rows, row)
	}
	page := failoverPage(r, safetytext.MatrixTitle,
		"The faults are scripted: a cell shows what can happen, not how often.", grid)
	if legend := safetytext.Legend(matrix, faults); len(legend) > 0 {
		page.Notes = []string{strings.Join(legend, " ")}
	}
	page.Notes = append(page.Notes, text.NonEmpty(append(outside, safetytext.SyncNote(r)))...)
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
