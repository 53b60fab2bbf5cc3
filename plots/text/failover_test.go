package text

import (
	"slices"
	"strings"
	"testing"
	"time"

	"lockcost/results"
	"lockcost/results/analysis"
	"lockcost/results/resultstest"
)

func TestSafetyCell_Text(t *testing.T) {
	type harms = []results.Event
	for want, cell := range map[string]analysis.SafetyCell{
		"not tested":                          {NoGrants: true},
		"does not apply":                      {NotApplicable: "no lock server"},
		"inconclusive":                        {Inconclusive: true},
		"no lock until a replica is restored": {Tested: true, NoGrants: true, NoReplica: true},
		"no harm":                             {Tested: true},
		"no grants":                           {Tested: true, NoGrants: true},
		"paid, not recorded":                  {Tested: true, Harms: harms{results.PaidNotRecorded, results.Stuck}},
		"stuck or worse":                      {Harms: harms{results.Stuck}},
		"charged twice":                       {Harms: harms{results.ChargedTwice}},
		"charged and recorded twice":          {Harms: harms{results.ChargedTwice, results.RecordedTwice}},
	} {
		if got := SafetyCell(cell); got != want {
			t.Errorf("%+v: got %q, want %q", cell, got, want)
		}
	}
}

func TestSafetyLegend_HarmWithOtherCause(t *testing.T) {
	f := resultstest.Failover("setnx", resultstest.Events{results.ChargedTwice: 20})
	f.Scenarios[0].Runs[0] = results.Trial{
		Inconclusive: "the ledger timed out", Events: resultstest.Events{results.ChargedTwice: 38},
	}
	matrix := analysis.SafetyMatrix(f)
	if got := SafetyCell(matrix[0].Cells[results.ClassCrash]); got != inconclusive {
		t.Errorf("the cell is %q, want %q", got, inconclusive)
	}
	want := "setnx, primary crashes: orders were charged twice in an inconclusive trial: the ledger timed out."
	if got := SafetyLegend(matrix); !slices.Contains(got, want) {
		t.Errorf("the legend is %q, want it to have %q", got, want)
	}
}

func TestCrashOutage_SlowTrial(t *testing.T) {
	s := &results.Scenario{
		Times: map[results.Timing]results.Median{results.Outage: {MedianNS: 2e9}},
		Runs:  []results.Trial{{Times: map[results.Timing]int64{results.Outage: 21e9}}},
	}
	if got, want := crashOutage(s), "2.00 s, worst 21.0 s"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestLowerRates(t *testing.T) {
	for want, s := range map[string]results.Scenario{
		"":                                      {Timed: true, RatePerS: 200},
		"at its limit of 50 jobs/s, not at 200": {Timed: true, RatePerS: 50},
		"ran below --rate":                      {RatePerS: 15},
		"fell behind":                           {RatePerS: 200, Runs: []results.Trial{{Granted: 100, Expired: 2}}},
	} {
		got := strings.Join(lowerRates(&results.Failover{
			Arguments: []string{"--rate=200"}, Plan: results.FailoverPlan{RatePerS: 200}, Scenarios: []results.Scenario{s},
		}), " ")
		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%+v: got %q, want %q", s, got, want)
		}
	}
}

func TestWriteFailover_Golden(t *testing.T) {
	f := resultstest.Failover("setnx", resultstest.Events{results.RecordedTwice: 17, results.ChargedTwice: 20})
	f.Plan.Replicas = 1
	f.Scenarios[1].Replicas, f.Scenarios[1].Class = 2, ""
	f.Scenarios[0].Runs[0].Inconclusive = "too late"
	stuck := resultstest.Crash(100*time.Millisecond, 50, 49)
	stuck.Path = "setnx-wait"
	stuck.Runs[0].OutageOpen = true
	stuck.Runs[0].Liveness = &results.Liveness{Unpaid: map[results.Blocker]int64{results.BlockedByNoReplica: 700}}
	f.Scenarios = append(f.Scenarios, resultstest.Crash(5*time.Millisecond, 3, 2), stuck)
	analysis.SummarizeFailover(f)

	for name, details := range map[string]bool{"failover.txt": false, "failover-details.txt": true} {
		var out strings.Builder
		if err := WriteFailover(&out, f, details); err != nil {
			t.Fatal(err)
		}
		resultstest.Golden(t, name, out.String())
	}
}

func TestWriteFailover_FitsScreen(t *testing.T) {
	var out strings.Builder
	f := resultstest.Reference[results.Failover](t, "failover/quick/failover.json")
	if err := WriteFailover(&out, f, false); err != nil {
		t.Fatal(err)
	}
	checkWidth(t, out.String())
}
