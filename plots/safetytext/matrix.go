package safetytext

import (
	"fmt"
	"slices"
	"strings"

	"lockcost/plots/text"
	"lockcost/results/safety"
)

// Texts of the safety matrix, besides the titles of the harms.
const (
	bothTwice     = "charged and recorded twice"
	bothTwiceMark = "charged twice*" // in a terminal
	noGrants      = "no grants"
	noReplica     = "no lock until a replica is restored"
	noReplicaMark = "needs an operator" // in a terminal
	inconclusive  = "inconclusive"
	noHarm        = "no harm"
	notApplicable = "does not apply"
	notTested     = "not tested"
	orWorse       = " or worse"
)

// MatrixTitle is the title of the safety matrix.
const MatrixTitle = "The worst that each fault did to an order"

// Cell returns the text of a cell: its worst harm.
func Cell(c safety.Cell) string {
	switch {
	case c.Has(safety.ChargedTwice) && c.Has(safety.RecordedTwice):
		return bothTwice
	case c.Harms != nil && (c.Tested || c.Has(safety.ChargedTwice)):
		return c.Harms[0].Title()
	case c.Harms != nil:
		return c.Harms[0].Title() + orWorse
	case c.Tested && c.NoReplica:
		return noReplica
	case c.Tested && c.NoGrants:
		return noGrants
	case c.Tested:
		return noHarm
	case c.NotApplicable != "":
		return notApplicable
	case c.Inconclusive:
		return inconclusive
	}
	return notTested
}

// Classes returns the fault classes that can happen to any of the paths.
func Classes(matrix []safety.Row) []safety.FaultClass {
	return slices.DeleteFunc(slices.Clone(safety.FaultClasses), func(class safety.FaultClass) bool {
		return !slices.ContainsFunc(matrix, func(s safety.Row) bool { return s.Cells[class].NotApplicable == "" })
	})
}

// Rows returns the matrix with a header, a row for each fault class, and a column for
// each path.
func Rows(matrix []safety.Row) [][]string { return rowsOf(matrix, faultsOf(matrix, Classes(matrix))) }

func rowsOf(matrix []safety.Row, faults []Fault) [][]string {
	rows := [][]string{{"fault"}}
	for _, s := range matrix {
		rows[0] = append(rows[0], text.Code(s.Path))
	}
	for _, fault := range faults {
		if !slices.ContainsFunc(matrix, func(s safety.Row) bool { return fault.Cells[s.Path].NotApplicable == "" }) {
			continue // a terminal shows only some of the paths in each table
		}
		row := []string{fault.Title}
		for _, s := range matrix {
			cell := Cell(fault.Cells[s.Path])
			if fault.Cells[s.Path].Has(safety.ChargedTwice) {
				cell = text.Bold(cell)
			}
			row = append(row, cell)
		}
		rows = append(rows, row)
	}
	return rows
}

// Legend explains the texts in the cells of the faults, names the classes that are not among those, and warns of harms
// that no cell shows. Any further explanations follow those of the cells.
func Legend(matrix []safety.Row, faults []Fault, further ...string) []string {
	cells := strings.Join(slices.Concat(rowsOf(matrix, faults)[1:]...), "\n")
	var terms []string
	for _, term := range [][2]string{
		{"charged", "“Charged” refers to the payment provider."},
		{"recorded", "“Recorded” refers to the ledger."},
		{safety.Stuck.Title(), "“Stuck” means that retries cannot pay the order."},
		{noGrants, "“No grants” means no harm, but no locks during the fault."},
		{orWorse, "“Or worse” means that some scenarios have no conclusive trial."},
		{inconclusive, "“Inconclusive” means that the trials do not show what the fault does."},
		{notTested, "“Not tested” means that a scenario is missing; failover --scenario core runs all that are needed."},
	} {
		if strings.Contains(cells, term[0]) {
			terms = append(terms, term[1])
		}
	}
	legend := text.NonEmpty(slices.Concat([]string{strings.Join(terms, " ")}, further, []string{untested(matrix, faults)}))
	for _, s := range matrix {
		for _, class := range safety.FaultClasses {
			if u := s.Cells[class].Unattributed; u != nil {
				legend = append(legend, fmt.Sprintf("%s, %s: %s", s.Path, class.Title(), Unattributed(*u)))
			}
		}
	}
	return legend
}

// Unattributed describes a harm that no cell shows, with its reason.
func Unattributed(u safety.UnattributedHarm) string {
	return fmt.Sprintf("orders were %s in an inconclusive trial: %s.", u.Harm.Title(), u.Reason)
}

// compact returns the matrix of a record with its legend, in tables that fit a terminal.
func compact(f *safety.Failover) (tables []text.Section) {
	matrix, faults := safety.Matrix(f), ClassesRun(f)
	if len(matrix) == 0 {
		return nil
	}
	var paths []string
	for _, s := range matrix {
		paths = append(paths, s.Path)
	}
	legend := Legend(matrix, faults, text.Forms(paths, false, "WAIT"))
	if faults == nil {
		return []text.Section{{Notes: legend}}
	}
	cells := slices.Concat(rowsOf(matrix, faults)...)
	if slices.Contains(cells, text.Bold(bothTwice)) {
		legend[0] = "* Also recorded twice. " + legend[0]
	}
	if slices.Contains(cells, noReplica) {
		legend = append(legend, "“Needs an operator” means no harm, but "+noReplica+".")
	}
	for len(matrix) > 0 {
		n := len(matrix)
		for n > 1 && !text.FitsTerminal(compactRows(matrix[:n], faults)) {
			n--
		}
		tables = append(tables, text.Section{Rows: compactRows(matrix[:n], faults)})
		matrix = matrix[n:]
	}
	tables[0].Title, tables[len(tables)-1].Notes = MatrixTitle, legend
	return tables
}

func compactRows(matrix []safety.Row, faults []Fault) [][]string {
	rows := rowsOf(matrix, faults)
	for _, row := range rows {
		for i, cell := range row {
			switch cell {
			case text.Bold(bothTwice):
				row[i] = bothTwiceMark
			case noReplica:
				row[i] = noReplicaMark
			}
		}
	}
	return rows
}
