package plots

import (
	"slices"
	"strings"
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
		return s.ID() == analysis.SteadyScenario && s.Path == results.Baseline
	})]
	downAfters.Scenarios = []results.Scenario{steady, steady}
	downAfters.Scenarios[1].DownAfterNS = int64(5 * time.Second)

	type texts map[string][]string // by figure
	for name, c := range map[string]struct {
		record *results.Failover
		want   texts
	}{
		"four paths": {read("failover/matrix"), texts{
			"safety":        {"replicas: 1 or 2", "delayed write", "duplicate charge", "duplicate call", "none"},
			"timeline":      {"detected", "first grant", "granted", "failed", "seconds from the fault"},
			"failover-time": {"Outage after", "setnx-wait", "until an operator acts"},
		}},
		"other services": {read("failover/services"), texts{"safety": {"guard=token", "does not apply"}}},
		"long names":     {longNames, texts{"safety": {"round-trips=2"}, "failover-time": {"round-trips=2"}}},
		"down-afters":    {downAfters, texts{"safety": {"not tested"}, "failover-time-2": {"elected", "5 s"}}},
		"empty":          {&results.Failover{}, texts{"safety": {"No trial has finished"}}},
	} {
		t.Run(name, func(t *testing.T) {
			analysis.SummarizeFailover(c.record)
			got := map[string]string{}
			for _, f := range (failoverPlotter{c.record}).figures() {
				svg, err := f.SVG()
				if err != nil {
					t.Fatal(err)
				}
				got[f.name] = checkTexts(t, f.name, svg)
			}
			for figure, wants := range c.want {
				for _, want := range wants {
					if !strings.Contains(got[figure], want) {
						t.Errorf("%s: got text %q, want substring %q", figure, got[figure], want)
					}
				}
			}
		})
	}
}
