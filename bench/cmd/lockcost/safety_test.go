package main

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"lockcost/plots/safetytext"
	"lockcost/plots/text"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/results/latency/runstore"
	"lockcost/results/resultstest"
	"lockcost/results/safety"
	"lockcost/workloads"
)

const (
	referenceDir = "../../../results/reference/"
	recommended  = "conditional:provider-key=yes"
)

// referenceFailovers returns the references whose Redis has Sentinel and one replica.
func referenceFailovers(t *testing.T) (records []*safety.Failover) {
	t.Helper()
	for _, dir := range []string{"matrix", "forms", "guards", "services", "waitaof", "clients"} {
		record := must(safety.Failovers.Load(referenceDir + "failover/" + dir))(t)
		records = append(records, record)
	}
	return records
}

func TestREADME_SafetyMatrix(t *testing.T) {
	records := referenceFailovers(t)
	var matrix []safety.Row
	for _, path := range append(workloads.Remedies(0), recommended) {
		matrix = append(matrix, safety.RowOf(path, records...))
	}
	rows := safetytext.Rows(matrix)
	for i, row := range matrix {
		rows[0][i+1] = text.LabelOf(row.Path, results.FormOf(row.Path, false), "WAIT").Name
	}
	var page strings.Builder
	if err := text.Markdown(&page, []text.Section{{Rows: rows}}); err != nil {
		t.Fatal(err)
	}
	_, want, _ := strings.Cut(page.String(), "\n\n") // without the heading
	resultstest.Table(t, mainREADME, want)
}

func TestREADME_FailoverTime(t *testing.T) {
	scenarios := must(safety.Failovers.Load(referenceDir + "failover/quick"))(t).Scenarios
	crash := scenarios[slices.IndexFunc(scenarios, func(s safety.Scenario) bool {
		return s.Scenario == "crash-steady" && s.Path == "setnx"
	})]
	readme := readDocs(t)[mainREADME]
	for _, want := range []string{
		fmt.Sprintf("failover took %.1f s", float64(crash.Times[safety.FirstWrite].MedianNS)/1e9),
		fmt.Sprintf("`down-after-milliseconds` at %d", crash.DownAfterNS/1e6),
		fmt.Sprintf("no lock for %.1f s", float64(crash.Times[safety.Outage].MedianNS)/1e9),
	} {
		if !strings.Contains(readme, want) {
			t.Errorf("README does not say %q", want)
		}
	}
}

// README's recommendation passes every fault, and takes no more round trips or commits than a plain lock.
func TestREADME_Recommendation(t *testing.T) {
	matrix := safety.RowOf(recommended, referenceFailovers(t)...)
	if matrix.Untested() != nil || !matrix.Harmless(safety.ChargedTwice, safety.RecordedTwice) {
		t.Errorf("%s does not pass every fault: %+v", recommended, matrix)
	}
	work := map[string]float64{}
	for _, e := range latency.Comparisons(must(runstore.Runs.Load(referenceDir + "remedies"))(t).Entries)[0].Subjects() {
		w := analysis.WorkOf(*e)
		for _, n := range []*float64{w.RedisRoundTrips, w.ReplicaRoundTrips, w.LedgerRoundTrips, w.Commits} {
			if n != nil {
				work[e.Name()] += math.Round(*n)
			}
		}
	}
	if work[recommended] == 0 || work[recommended] > work["setnx"] {
		t.Errorf("round trips and commits: got %v, want no more for %s than for setnx", work, recommended)
	}
}

// A lock that no reference run has yet is not published, and so claims nothing.
func TestReference_NoUntestedClass(t *testing.T) {
	records := referenceFailovers(t)
	for _, path := range slices.DeleteFunc(workloads.Catalog(), func(p workloads.Path) bool { return p.Control }) {
		published := slices.ContainsFunc(records, func(r *safety.Failover) bool { return r.Coverage[path.Label()] != nil })
		if untested := safety.RowOf(path.Label(), records...).Untested(); published && len(untested) > 0 {
			t.Errorf("%s: untested classes %v, want none", path.Label(), untested)
		}
	}
}
