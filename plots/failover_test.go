package plots

import (
	"testing"

	"lockcost/results"
	"lockcost/results/analysis"
	"lockcost/results/resultstest"
)

func TestFailoverFigures_Texts(t *testing.T) {
	read := func(dir string) *results.Failover {
		return resultstest.Reference[results.Failover](t, dir+"/failover.json")
	}
	longNames := read("failover/matrix")
	for i := range longNames.Scenarios {
		longNames.Scenarios[i].Options = map[string]string{"round-trips": "2", "a-name-that-does-not-fit-a-column": "x"}
	}
	for name, record := range map[string]*results.Failover{
		"four-paths":     read("failover/quick"),
		"other-services": read("failover/services"),
		"long-names":     longNames,
		"empty":          {},
	} {
		t.Run(name, func(t *testing.T) {
			analysis.SummarizeFailover(record)
			checkFigures(t, "failover-"+name, failoverPlotter{record}.figures())
		})
	}
}
