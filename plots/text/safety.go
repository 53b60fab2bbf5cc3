package text

import (
	"slices"
	"strings"

	"lockcost/results"
	"lockcost/results/analysis"
)

// anomalyNames has each anomaly's name, its abbreviation for a terminal, and its meaning.
var anomalyNames = map[analysis.Anomaly]struct{ long, short, meaning string }{
	analysis.NoAnomaly: {"none", "none", ""},
	analysis.TwoHolders: {
		"two holders", "holders", "two clients held one lock; that only one went on to charge can be due to timing",
	},
	analysis.DuplicateCall: {
		"duplicate call", "call", "the ledger is right, but two clients would have called a payment provider",
	},
	analysis.LostCharge:      {"lost charge", "LOST", "the ledger lacks a charge that it acknowledged"},
	analysis.DuplicateCharge: {"duplicate charge", "CHARGE", "the ledger has two charges for one order"},
}

// classHeaders has each class's title in two short lines.
var classHeaders = map[results.FaultClass][2]string{
	results.ClassCrash:           {"crash", "with lag"},
	results.ClassDoubleCrash:     {"several", "crashes"},
	results.ClassPartition:       {"network", "partition"},
	results.ClassPlannedFailover: {"planned", "failover"},
	results.ClassRestart:         {"server", "restart"},
	results.ClassEviction:        {"lock", "evicted"},
	results.ClassPausedHolder:    {"paused", "holder"},
	results.ClassDelayedWrite:    {"delayed", "write"},
}

// SafetyTitle is the title of the safety matrix.
const SafetyTitle = "Worst anomaly in each fault class"

// SafetyCell returns the text of a cell, and its abbreviation for a terminal.
func SafetyCell(c analysis.SafetyCell) (long, short string) {
	name := anomalyNames[c.Worst]
	switch {
	case partlyTested(c):
		return name.long + " or worse", name.short + "+"
	case c.Tested || c.Worst != analysis.NoAnomaly:
		return name.long, name.short
	case c.NotApplicable != "":
		return "does not apply", "n/a"
	}
	return "not tested", "untested"
}

// partlyTested reports whether the cell has an anomaly, but the scenarios that did
// not run could show a worse one.
func partlyTested(c analysis.SafetyCell) bool {
	return !c.Tested && c.Worst != analysis.NoAnomaly && !c.Worst.CorruptsLedger()
}

// SafetyRows returns the matrix for a page, with a header row.
func SafetyRows(matrix []analysis.Safety) [][]string {
	rows := [][]string{append([]string{"path"}, ClassTitles(results.FaultClasses)...)}
	for _, s := range matrix {
		row := []string{Code(s.Path)}
		for _, class := range results.FaultClasses {
			cell, _ := SafetyCell(s.Cells[class])
			if s.Cells[class].Worst.CorruptsLedger() {
				cell = Bold(cell)
			}
			row = append(row, cell)
		}
		rows = append(rows, row)
	}
	return rows
}

// SafetyLegend explains the anomalies that occur in the matrix, the worst first.
func SafetyLegend(matrix []analysis.Safety) (legend []string) {
	for _, a := range anomaliesIn(matrix) {
		name := anomalyNames[a]
		legend = append(legend, strings.ToUpper(name.long[:1])+name.long[1:]+": "+name.meaning+".")
	}
	if anyCell(matrix, partlyTested) {
		legend = append(legend, "Or worse: not all scenarios of the class were tested.")
	}
	return append(legend, unattributed(matrix)...)
}

// unattributed warns of paths whose only duplicate or lost charges were in inconclusive
// trials, which no cell shows.
func unattributed(matrix []analysis.Safety) (notes []string) {
	for _, s := range matrix {
		if s.Unattributed > 0 && len(s.Corrupted()) == 0 {
			notes = append(notes, s.Path+" is not safe: an inconclusive trial left the ledger wrong.")
		}
	}
	return notes
}

// CompactSafety returns the matrix with its legend, abbreviated for a terminal.
func CompactSafety(matrix []analysis.Safety) Section {
	if len(matrix) == 0 {
		return Section{}
	}
	t := Section{Title: SafetyTitle, Rows: [][]string{{""}, {"path"}}}
	for _, class := range results.FaultClasses {
		for line, head := range classHeaders[class] {
			t.Rows[line] = append(t.Rows[line], head)
		}
	}
	for _, s := range matrix {
		row := []string{s.Path}
		for _, class := range results.FaultClasses {
			_, cell := SafetyCell(s.Cells[class])
			row = append(row, cell)
		}
		t.Rows = append(t.Rows, row)
	}
	for _, a := range anomaliesIn(matrix) {
		t.Notes = append(t.Notes, anomalyNames[a].short+": "+anomalyNames[a].meaning+".")
	}
	if anyCell(matrix, partlyTested) {
		t.Notes = append(t.Notes, "+: or worse; not all scenarios of the class were tested.")
	}
	if anyCell(matrix, func(c analysis.SafetyCell) bool { _, short := SafetyCell(c); return short == "untested" }) {
		t.Notes = append(t.Notes, "untested: a class needs a conclusive trial of each of its scenarios in --scenario core.")
	}
	t.Notes = append(t.Notes, unattributed(matrix)...)
	return t
}

// ClassTitles returns the titles of the classes.
func ClassTitles(classes []results.FaultClass) (titles []string) {
	for _, class := range classes {
		titles = append(titles, class.Title())
	}
	return titles
}

func anomaliesIn(matrix []analysis.Safety) (found []analysis.Anomaly) {
	for _, a := range slices.Backward(analysis.Anomalies) {
		if a != analysis.NoAnomaly && anyCell(matrix, func(c analysis.SafetyCell) bool { return c.Worst == a }) {
			found = append(found, a)
		}
	}
	return found
}

func anyCell(matrix []analysis.Safety, match func(analysis.SafetyCell) bool) bool {
	return slices.ContainsFunc(matrix, func(s analysis.Safety) bool { return len(s.Classes(match)) > 0 })
}
