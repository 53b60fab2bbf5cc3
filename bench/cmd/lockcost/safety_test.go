package main

import (
	"os"
	"slices"
	"strings"
	"testing"

	"lockcost/plots/text"
	"lockcost/results"
	"lockcost/results/analysis"
	"lockcost/results/store"
	"lockcost/workloads"
)

const (
	referenceDir = "../../../results/reference/"
	recommended  = "conditional:provider-key=yes"
)

// referenceFailovers returns the references whose Redis has Sentinel and one replica.
func referenceFailovers(t *testing.T) (records []*results.Failover) {
	t.Helper()
	for _, dir := range []string{"matrix", "guards", "services", "waitaof", "clients"} {
		record := must(store.Failovers.Load(referenceDir + "failover/" + dir))(t)
		records = append(records, record)
	}
	return records
}

func TestREADME_SafetyMatrix(t *testing.T) {
	records := referenceFailovers(t)
	var matrix []analysis.Safety
	for _, path := range append(strings.Split(defaultPaths, ","), recommended) {
		matrix = append(matrix, analysis.SafetyOf(path, records...))
	}
	var page strings.Builder
	if err := text.Markdown(&page, []text.Section{{Rows: text.SafetyRows(matrix)}}); err != nil {
		t.Fatal(err)
	}
	_, want, _ := strings.Cut(page.String(), "\n\n") // without the heading
	readme := must(os.ReadFile("../../../README.md"))(t)
	if !strings.Contains(string(readme), want) {
		t.Errorf("README.md lacks the matrix of the reference trials:\n%s", want)
	}
}

// README's recommendation follows from the counted work and the trials of the paths with a lock.
func TestREADME_Recommendation(t *testing.T) {
	run := must(store.Runs.Load(referenceDir + "remedies"))(t)
	records := referenceFailovers(t)
	var candidates []analysis.Candidate
	for _, p := range results.Comparisons(run.Paths)[0].Subjects() {
		if !p.Lockless() {
			candidates = append(candidates, analysis.Candidate{
				Path: p.Name(), Work: analysis.WorkOf(*p), Safety: analysis.SafetyOf(p.Name(), records...),
			})
		}
	}
	if got := analysis.Recommend(candidates, results.ChargedTwice, results.RecordedTwice); got != recommended {
		t.Errorf("the references recommend %q, want %s", got, recommended)
	}
}

func TestReference_NoUntestedClass(t *testing.T) {
	records := referenceFailovers(t)
	for _, path := range slices.DeleteFunc(workloads.Catalog(), func(p workloads.Path) bool { return p.Control }) {
		if untested := analysis.SafetyOf(path.Label(), records...).Untested(); len(untested) > 0 {
			t.Errorf("%s: untested classes %v, want none", path.Label(), untested)
		}
	}
}
