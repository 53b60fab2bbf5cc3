package text

import (
	"strings"
	"testing"
	"time"

	"lockcost/results"
	"lockcost/results/analysis"
	"lockcost/results/resultstest"
)

func TestSafetyCell_Text(t *testing.T) {
	for want, cell := range map[string]analysis.SafetyCell{
		"not tested":              {},
		"does not apply":          {NotApplicable: "no lock server"},
		"none":                    {Tested: true},
		"two holders":             {Tested: true, Worst: analysis.TwoHolders},
		"duplicate call or worse": {Worst: analysis.DuplicateCall},
		"duplicate charge":        {Worst: analysis.DuplicateCharge},
	} {
		if got, _ := SafetyCell(cell); got != want {
			t.Errorf("%+v: got %q, want %q", cell, got, want)
		}
	}
}

func TestCompactSafety_EveryClassHasAHeader(t *testing.T) {
	for _, class := range results.FaultClasses {
		if _, ok := classHeaders[class]; !ok {
			t.Errorf("%s has no header", class)
		}
	}
}

func TestOutage_SlowTrial(t *testing.T) {
	if got, want := Outage(analysis.Crash{OutageNS: 2e9, OutageMaxNS: 21e9}), "2.00 s, worst 21.0 s"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestWriteFailover_Summary(t *testing.T) {
	f := resultstest.Failover("setnx", resultstest.Events{results.DuplicateCharge: 17, results.DuplicateCall: 20})
	f.Scenarios[0].Runs[0].Inconclusive = "too late"
	stuck := resultstest.Crash(100*time.Millisecond, 50, 49)
	stuck.Path = "setnx-wait"
	stuck.Runs[0].OutageOpen = true
	stuck.Runs[0].Liveness = &results.Liveness{Unpaid: map[results.Blocker]int64{results.BlockedByNoReplica: 700}}
	f.Scenarios = append(f.Scenarios, resultstest.Crash(5*time.Millisecond, 3, 2), stuck)
	analysis.SummarizeFailover(f)

	var out strings.Builder
	if err := WriteFailover(&out, f, false); err != nil {
		t.Fatal(err)
	}
	got := strings.Join(strings.Fields(out.String()), " ")
	for _, want := range []string{
		"setnx: no conclusive trial of crash.",
		"setnx untested none none none none none none CHARGE",
		"setnx 8 17 20",
		"(1 replica, down-after 500ms, TTL 30s)",
		"setnx 500 5ms 1 2.00 s 3 2",
		"setnx-wait 500 100ms 1 until an operator acts 50 49",
		"until an operator restores one. Worst trial: 700 orders (crash-steady, 500 jobs/s, hold 100ms)",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("summary lacks %q:\n%s", want, out.String())
		}
	}
}
