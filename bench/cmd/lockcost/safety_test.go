package main

import (
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"lockcost/plots/text"
	"lockcost/results"
	"lockcost/results/analysis"
	"lockcost/results/store"
	"lockcost/workloads"
)

func referenceFailovers(t *testing.T) (records []*results.Failover) {
	t.Helper()
	dirs, err := filepath.Glob("../../../results/reference/failover/*")
	if err != nil {
		t.Fatal(err)
	}
	for _, dir := range append(dirs, "../../../results/reference/clients/failover") {
		record, err := store.Failovers.Load(dir)
		if err != nil {
			t.Fatal(err)
		}
		if !record.Plan.Cluster { // a matrix never mixes topologies
			records = append(records, record)
		}
	}
	return records
}

func TestREADME_SafetyMatrix(t *testing.T) {
	records := referenceFailovers(t)
	var matrix []analysis.Safety
	for _, path := range []string{"setnx", "setnx-wait", "fencing", "idempotent"} {
		matrix = append(matrix, analysis.SafetyOf(path, records...))
	}
	var page strings.Builder
	if err := text.Markdown(&page, []text.Section{{Rows: text.SafetyRows(matrix)}}); err != nil {
		t.Fatal(err)
	}
	_, want, _ := strings.Cut(page.String(), "\n\n") // without the heading
	readme, err := os.ReadFile("../../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(readme), want) {
		t.Errorf("README.md lacks the matrix of the reference trials:\n%s", want)
	}
}

func TestReference_NoUntestedClass(t *testing.T) {
	records := referenceFailovers(t)
	for _, path := range workloads.Catalog() {
		if untested := analysis.SafetyOf(path.Label(), records...).Untested(); len(untested) > 0 && !path.Control {
			t.Errorf("%s: untested classes %v, want none", path.Label(), untested)
		}
	}
}

// Some paths went through more than the core scenarios. That must not make them
// look worse than the others.
func TestReference_CoreScenariosDecide(t *testing.T) {
	records := referenceFailovers(t)
	matrix := analysis.SafetyMatrix(records...)
	for _, f := range records {
		f.Scenarios = slices.DeleteFunc(f.Scenarios, func(s results.Scenario) bool { return !s.Core })
	}
	for _, all := range matrix {
		if core := analysis.SafetyOf(all.Path, records...); !reflect.DeepEqual(core.Cells, all.Cells) {
			t.Errorf("%s: core scenarios give %v, all give %v", all.Path, core.Cells, all.Cells)
		}
	}
}
