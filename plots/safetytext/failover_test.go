package safetytext

import (
	"slices"
	"strings"
	"testing"
	"time"

	"lockcost/results/resultstest"
	"lockcost/results/safety"
)

func TestSafetyCell_Text(t *testing.T) {
	type harms = []safety.Event
	for want, cell := range map[string]safety.Cell{
		"not tested":                          {NoGrants: true},
		"does not apply":                      {NotApplicable: "no lock server"},
		"inconclusive":                        {Inconclusive: true},
		"no lock until a replica is restored": {Tested: true, NoGrants: true, NoReplica: true},
		"no harm":                             {Tested: true},
		"no grants":                           {Tested: true, NoGrants: true},
		"paid, not recorded":                  {Tested: true, Harms: harms{safety.PaidNotRecorded, safety.Stuck}},
		"stuck or worse":                      {Harms: harms{safety.Stuck}},
		"charged twice":                       {Harms: harms{safety.ChargedTwice}},
		"charged and recorded twice":          {Harms: harms{safety.ChargedTwice, safety.RecordedTwice}},
	} {
		if got := Cell(cell); got != want {
			t.Errorf("%+v: got %q, want %q", cell, got, want)
		}
	}
}

func TestSafetyLegend_HarmWithOtherCause(t *testing.T) {
	f := resultstest.Failover("setnx", resultstest.Events{safety.ChargedTwice: 20})
	f.Scenarios[0].Runs[0] = safety.Trial{
		Inconclusive: "the ledger timed out", Events: resultstest.Events{safety.ChargedTwice: 38},
	}
	matrix := safety.Matrix(f)
	if got := Cell(matrix[0].Cells[safety.ClassCrash]); got != inconclusive {
		t.Errorf("the cell is %q, want %q", got, inconclusive)
	}
	want := "setnx, primary crashes: orders were charged twice in an inconclusive trial: the ledger timed out."
	if got := Legend(matrix, ClassesRun(f)); !slices.Contains(got, want) {
		t.Errorf("the legend is %q, want it to have %q", got, want)
	}
}

func TestCrashOutage_SlowTrial(t *testing.T) {
	s := &safety.Scenario{
		Times: map[safety.Timing]safety.Median{safety.Outage: {MedianNS: 2e9}},
		Runs:  []safety.Trial{{Times: map[safety.Timing]int64{safety.Outage: 21e9}}},
	}
	if got, want := crashOutage(s), "2.00 s, worst 21.0 s"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestLowerRates(t *testing.T) {
	for want, s := range map[string]safety.Scenario{
		"":                                      {Settings: safety.Settings{Timed: true, RatePerS: 200}},
		"at its limit of 50 jobs/s, not at 200": {Settings: safety.Settings{Timed: true, RatePerS: 50}},
		"ran below --rate":                      {Settings: safety.Settings{RatePerS: 15}},
		"fell behind": {
			Settings: safety.Settings{RatePerS: 200},
			Runs:     []safety.Trial{{Granted: 100, Expired: 2}},
		},
	} {
		got := strings.Join(lowerRates(&safety.Failover{
			Arguments: []string{"--rate=200"}, Plan: safety.FailoverPlan{RatePerS: 200}, Scenarios: []safety.Scenario{s},
		}), " ")
		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%+v: got %q, want %q", s, got, want)
		}
	}
}

func TestWriteFailover_Golden(t *testing.T) {
	f := resultstest.Failover("setnx", resultstest.Events{safety.RecordedTwice: 17, safety.ChargedTwice: 20})
	f.Plan.Replicas = 1
	f.Scenarios[1].Replicas, f.Scenarios[1].Class = 2, ""
	f.Scenarios[0].Runs[0].Inconclusive = "too late"
	stuck := resultstest.Crash(100*time.Millisecond, 50, 49)
	stuck.Path = "setnx-wait"
	stuck.Runs[0].OutageOpen = true
	stuck.Runs[0].Liveness = &safety.Liveness{Unpaid: map[safety.Blocker]int64{safety.BlockedByNoReplica: 700}}
	f.Scenarios = append(f.Scenarios, resultstest.Crash(5*time.Millisecond, 3, 2), stuck)
	safety.SummarizeFailover(f)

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
	f := resultstest.Reference[safety.Failover](t, "failover/quick/failover.json")
	if err := WriteFailover(&out, f, false); err != nil {
		t.Fatal(err)
	}
	resultstest.CheckWidth(t, out.String())
}

func TestWriteFailover_OnlyWhatWasRun(t *testing.T) {
	var out strings.Builder
	f := resultstest.Reference[safety.Failover](t, "failover/valkey-9/failover.json")
	if err := WriteFailover(&out, f, false); err != nil {
		t.Fatal(err)
	}
	got := out.String()
	if strings.Contains(got, "not tested") || !strings.Contains(got, "Not tested: primary crashes, primary isolated") ||
		!strings.Contains(got, "planned-failover, coordinated: no harm (setnx).") {
		t.Errorf("got\n%s\nwant both failovers, and the other faults only in a note", got)
	}
}

func TestWriteFailover_DescribesScenarios(t *testing.T) {
	var out strings.Builder
	failovers := resultstest.Reference[safety.Failover](t, "failover/matrix/failover.json")
	if err := WriteFailover(&out, failovers, true); err != nil {
		t.Fatal(err)
	}
	resultstest.CheckWidth(t, out.String())
	if want := "crash-steady: the primary is killed under load"; !strings.Contains(out.String(), want) {
		t.Errorf("got\n%s\nwant it to contain %q", &out, want)
	}
}
