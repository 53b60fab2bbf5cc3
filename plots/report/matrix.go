package report

import (
	"fmt"
	"slices"

	"lockcost/results/analysis"
	"lockcost/results/text"
)

const costNote = "Costs are differences from setnx in a typical round, with 95 % confidence intervals. " +
	"An interval that includes zero means not resolved. Compare costs only within one column of one table."

// faultNotes state the limits of the safety matrix.
var faultNotes = []string{
	"The faults are scripted: a cell shows the worst that happened, not how often it will, " +
		"and “none” is no proof. The ledger itself never crashed or failed over.",
	"A partition cuts off a lock server or a holder. Except in the last two classes, a holder has time to notice " +
		"a lost lock and checks its lease before it writes, which favors clients that report the loss.",
	"A crash kills the process, not the machine: servers with a log on disk recover from it, and Redis without " +
		"one restarts empty. Lag is injected only for Redis replicas, of which a scenario has one or two.",
}

// matrixTables returns the safety matrix with the costs beside it. There is one
// table for each run, so that no column mixes conditions, and one for the paths
// without a cost.
func (r *Report) matrixTables() []text.Section {
	if !r.hasTrials() {
		return r.costTables()
	}
	tables := r.costTables()
	for i, run := range r.Runs {
		t := &tables[i]
		t.Title += ", and worst anomaly in each fault class"
		for n, row := range text.SafetyRows(r.matrix(run.has)) {
			t.Rows[n] = append(t.Rows[n], row[1:]...)
		}
	}
	if rest := r.matrix(r.lacksCost); len(rest) > 0 {
		tables = append(tables, text.Section{Title: "Worst anomaly, cost not measured", Rows: text.SafetyRows(rest)})
	}
	tables[0].Notes = slices.Concat(text.SafetyLegend(r.matrix(anyPath)), faultNotes, tables[0].Notes)
	return tables
}

// compactTables holds the content of matrixTables in the width of a terminal.
func (r *Report) compactTables() []text.Section {
	if !r.hasTrials() {
		return r.costTables()
	}
	safety := text.CompactSafety(r.matrix(anyPath))
	safety.Notes = append(safety.Notes, faultNotes...)
	return append([]text.Section{safety}, r.costTables()...)
}

// costTables returns a table for each run, with a column for each network.
func (r *Report) costTables() (tables []text.Section) {
	for _, run := range r.Runs {
		t := text.Section{Title: costTitle(run), Rows: r.costRows(run)}
		t.Lead = []string{run.source.Dir + ": " + run.Setup}
		if tables == nil {
			t.Notes = []string{costNote}
		}
		t.Notes = append(t.Notes, run.Warnings...)
		tables = append(tables, t)
	}
	return tables
}

func costTitle(run RunCosts) string { return fmt.Sprintf("Added %s latency at P50", run.span()) }

func (r *Report) costRows(run RunCosts) [][]string {
	rows := [][]string{{"path"}}
	for _, c := range run.Comparisons {
		rows[0] = append(rows[0], c.Title)
	}
	for _, path := range r.names(run.has) {
		row := []string{text.Code(path)}
		for _, c := range run.Comparisons {
			cell := "not measured"
			if cost := c.cost(path); cost != nil {
				cell = cost.Text
			}
			row = append(row, cell)
		}
		rows = append(rows, row)
	}
	return rows
}

// exemptionsTable gives the reason for every cell that says "does not apply".
func (r *Report) exemptionsTable() text.Section {
	t := text.Section{Title: "Fault classes that do not apply", Rows: [][]string{{"fault class", "reason", "paths"}}}
	for _, p := range r.Paths {
		for _, class := range p.Classes(func(c analysis.SafetyCell) bool { return c.NotApplicable != "" }) {
			key := []string{class.Title(), p.Cells[class].NotApplicable}
			if i := slices.IndexFunc(t.Rows, func(row []string) bool { return slices.Equal(row[:2], key) }); i >= 0 {
				t.Rows[i][2] += ", " + p.Path
			} else {
				t.Rows = append(t.Rows, append(key, p.Path))
			}
		}
	}
	return t
}

func (r *Report) matrix(match func(Path) bool) (rows []analysis.Safety) {
	for _, p := range r.Paths {
		if match(p) {
			rows = append(rows, p.Safety)
		}
	}
	return rows
}

func anyPath(Path) bool { return true }

func (r *Report) hasTrials() bool {
	return slices.ContainsFunc(r.Paths, func(p Path) bool { return p.Trials > 0 })
}

func (r *Report) lacksCost(p Path) bool {
	return !slices.ContainsFunc(r.Runs, func(run RunCosts) bool { return run.has(p) })
}
