package report

import (
	"fmt"
	"slices"
	"strings"

	"lockcost/plots/text"
	"lockcost/results"
	"lockcost/results/analysis"
)

const costNote = "Costs are differences from the baseline in a typical round, with 95 % confidence intervals. " +
	"An interval that includes zero means not resolved. Compare costs only within one column of one table."

// matrixTables returns the safety matrix and the costs.
func (r *Report) matrixTables() []text.Section {
	if !r.hasTrials() {
		return r.costTables()
	}
	matrix := r.matrix(anyPath)
	safety := text.Section{Title: text.SafetyTitle, Rows: text.SafetyRows(matrix), Notes: text.SafetyLegend(matrix)}
	return append([]text.Section{safety}, r.costTables()...)
}

// compactTables holds the content of matrixTables in the width of a terminal.
func (r *Report) compactTables() []text.Section {
	if !r.hasTrials() {
		return r.costTables()
	}
	return append(text.CompactSafety(r.matrix(anyPath)), r.costTables()...)
}

// costTables returns a table for each run, with a column for each network.
func (r *Report) costTables() (tables []text.Section) {
	for _, run := range r.Runs {
		t := text.Section{Title: costTitle(run, ""), Lead: []string{run.Setup}, Rows: r.costRows(run)}
		if tables == nil {
			t.Notes = []string{costNote}
		}
		t.Notes = append(t.Notes, run.Warnings...)
		tables = append(tables, t)
	}
	return tables
}

func costTitle(run RunCosts, more string) string {
	return fmt.Sprintf("Added %s latency at P50%s: %s", run.span(), more, run.source.Dir)
}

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

// pathsTable explains the names of the paths.
func (r *Report) pathsTable() text.Section {
	t := text.Section{Title: "The paths", Rows: [][]string{{"path", "what it does"}}}
	for _, p := range r.Paths {
		name, _, _ := strings.Cut(p.Path, ":")
		if strings.Contains(p.Path, ":guard=") || strings.Contains(p.Path, ":key=") { // these change the summary
			name = p.Path
		}
		if row := []string{text.Code(name), p.Summary}; p.Summary != "" && !slices.Equal(row, t.Rows[len(t.Rows)-1]) {
			t.Rows = append(t.Rows, row)
			t.Notes = []string{"A colon introduces an option. The command “lockcost list paths” explains them."}
		}
	}
	return t
}

// exemptionsTable gives the reason for every cell that says "does not apply".
func (r *Report) exemptionsTable() text.Section {
	t := text.Section{Title: "Fault classes that do not apply", Rows: [][]string{{"fault classes", "reason", "paths"}}}
	for _, p := range r.Paths {
		for _, class := range results.FaultClasses {
			reason := p.Cells[class].NotApplicable
			classes := p.Classes(func(c analysis.SafetyCell) bool { return c.NotApplicable == reason })
			if reason == "" || class != classes[0] {
				continue
			}
			key := []string{strings.Join(text.ClassTitles(classes), "; "), reason}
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
