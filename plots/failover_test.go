package plots

import (
	"slices"
	"testing"
	"time"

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
	downAfters := read("failover/matrix")
	steady := downAfters.Scenarios[slices.IndexFunc(downAfters.Scenarios, func(s results.Scenario) bool {
		return s.ID() == analysis.SteadyScenario && s.Path == "setnx"
	})]
	downAfters.Scenarios = []results.Scenario{steady, steady}
	downAfters.Scenarios[1].DownAfterNS = int64(5 * time.Second)

	for name, record := range map[string]*results.Failover{
		"four-paths":     read("failover/matrix"),
		"other-services": read("failover/services"),
		"long-names":     longNames,
		"down-afters":    downAfters,
		"empty":          {},
	} {
		t.Run(name, func(t *testing.T) {
			analysis.SummarizeFailover(record)
			texts := checkFigures(t, "failover-"+name, failoverPlotter{record}.figures())
			if got := texts["failover-time-2"]; record == downAfters && !slices.Contains(got, "5 s") {
				t.Errorf("failover-time-2: got texts %q, want a tick at 5 s", got)
			}
		})
	}
}
