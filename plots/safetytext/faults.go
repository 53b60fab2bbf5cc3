package safetytext

import (
	"slices"
	"strings"

	"lockcost/results/safety"
	"lockcost/results/units"
)

// This file chooses the faults that the matrix of a record shows.

// A Fault is a class of faults, or a scenario that is in none, with what it did to each path.
type Fault struct {
	Title string
	Cells map[string]safety.Cell // by path
}

func faultsOf(matrix []safety.Row, classes []safety.FaultClass) (faults []Fault) {
	for _, class := range classes {
		fault := Fault{class.Title(), map[string]safety.Cell{}}
		for _, row := range matrix {
			fault.Cells[row.Path] = row.Cells[class]
		}
		faults = append(faults, fault)
	}
	return faults
}

// ClassesRun returns the classes of which the record has a trial.
func ClassesRun(f *safety.Failover) []Fault {
	matrix := safety.Matrix(f)
	return faultsOf(matrix, slices.DeleteFunc(Classes(matrix), func(class safety.FaultClass) bool {
		return !slices.ContainsFunc(f.Scenarios, func(s safety.Scenario) bool { return s.Class == class && len(s.Runs) > 0 })
	}))
}

// Unclassified returns the scenarios with a conclusive trial that are in no class, because they change the topology or
// a setting. A path without such a trial has no cell.
func Unclassified(f *safety.Failover) (faults []Fault) {
	for _, label := range scenarioLabels(f) {
		fault := Fault{label, map[string]safety.Cell{}}
		for _, s := range f.Scenarios {
			if s.Label() != label || s.Class != "" || s.Conclusive() == nil {
				continue
			}
			cell := safety.CellOf(&s)
			cell.Tested = true
			fault.Cells[s.PathLabel()] = cell
			if s.Replicas > f.Plan.Replicas {
				fault.Title = label + ", with " + units.Count(s.Replicas, "replica")
			}
		}
		if len(fault.Cells) > 0 {
			faults = append(faults, fault)
		}
	}
	return faults
}

// Sentence says in one line what the fault did to the paths of a matrix.
func (f Fault) Sentence(matrix []safety.Row) string {
	var cells []string
	paths := map[string][]string{} // by cell
	for _, row := range matrix {
		if c, ok := f.Cells[row.Path]; ok {
			if paths[Cell(c)] == nil {
				cells = append(cells, Cell(c))
			}
			paths[Cell(c)] = append(paths[Cell(c)], row.Path)
		}
	}
	for i, cell := range cells {
		cells[i] += " (" + strings.Join(paths[cell], ", ") + ")"
	}
	return f.Title + ": " + strings.Join(cells, "; ") + "."
}

// untested names the classes that can happen to the paths and are not shown, or returns "" if there are none.
func untested(matrix []safety.Row, shown []Fault) string {
	var titles []string
	for _, class := range Classes(matrix) {
		if !slices.ContainsFunc(shown, func(f Fault) bool { return f.Title == class.Title() }) {
			titles = append(titles, class.Title())
		}
	}
	if titles == nil {
		return ""
	}
	return "Not tested: " + strings.Join(titles, ", ") + "."
}
