package analysis

import (
	"slices"
	"testing"

	"lockcost/results"
	"lockcost/results/resultstest"
)

func TestSafetyOf_WorstAnomaly(t *testing.T) {
	for _, c := range []struct {
		events   resultstest.Events
		want     Anomaly
		protects bool
	}{
		{resultstest.Events{results.OrphanedLock: 9}, NoAnomaly, true},
		{resultstest.Events{results.DoubleGrant: 1, results.OrphanedLock: 9}, TwoHolders, true},
		{resultstest.Events{results.OutlivedLease: 1}, TwoHolders, true},
		{resultstest.Events{results.DoubleGrant: 5, results.DuplicateCall: 1}, DuplicateCall, true},
		{resultstest.Events{results.LostCharge: 1}, LostCharge, false},
		{resultstest.Events{results.DuplicateCall: 5, results.DuplicateCharge: 1}, DuplicateCharge, false},
	} {
		// A clean record of the same path must not hide the anomaly.
		s := SafetyOf("p", resultstest.Failover("p", c.events), resultstest.Failover("p", nil))
		if got := s.Cells[results.ClassDelayedWrite].Worst; got != c.want || s.ProtectsLedger() != c.protects {
			t.Errorf("%v: worst %q, protects %v; want %q, %v", c.events, got, s.ProtectsLedger(), c.want, c.protects)
		}
	}
}

func TestSafetyOf_Untested(t *testing.T) {
	for name, change := range map[string]func(*results.Failover){
		"not run":          func(f *results.Failover) { f.Scenarios = f.Scenarios[1:] },
		"inconclusive":     func(f *results.Failover) { f.Scenarios[0].Runs[0].Inconclusive = "too late" },
		"only timed":       func(f *results.Failover) { clear(f.Scenarios[0].Runs[0].Events) },
		"another variant":  func(f *results.Failover) { f.Scenarios[0].Variant = "mild" },
		"unknown coverage": func(f *results.Failover) { delete(f.Coverage["p"], results.ClassCrash) },
		"one of two scenarios": func(f *results.Failover) {
			f.Coverage["p"][results.ClassCrash] = results.Coverage{Scenarios: []string{"crash", "other"}}
		},
	} {
		f := resultstest.Failover("p", nil)
		change(f)
		s := SafetyOf("p", f)
		if !slices.Equal(s.Untested(), []results.FaultClass{results.ClassCrash}) || s.ProtectsLedger() {
			t.Errorf("%s: untested %v, protects %v; want [crash], false", name, s.Untested(), s.ProtectsLedger())
		}
	}
}

func TestSafetyOf_InconclusiveDuplicateCharge(t *testing.T) {
	f := resultstest.Failover("p", nil)
	f.Scenarios[0].Runs = append(f.Scenarios[0].Runs, results.Trial{
		Inconclusive: "false failover", Events: resultstest.Events{results.DuplicateCharge: 1},
	})
	if s := SafetyOf("p", f); s.ProtectsLedger() || len(s.Corrupted()) > 0 {
		t.Errorf("protects %v, corrupted %v; want false and no class", s.ProtectsLedger(), s.Corrupted())
	}
}

func TestSafetyOf_NotApplicable(t *testing.T) {
	f := resultstest.Failover("p", nil)
	f.Scenarios = f.Scenarios[1:]
	f.Coverage["p"][results.ClassCrash] = results.Coverage{NotApplicable: "no lock server"}
	if s := SafetyOf("p", f); !s.ProtectsLedger() {
		t.Errorf("untested %v, want none", s.Untested())
	}
}

func TestSafetyMatrix_CombinesRecords(t *testing.T) {
	a, b := resultstest.Failover("p", nil), resultstest.Failover("p", nil)
	a.Scenarios, b.Scenarios = a.Scenarios[:3], b.Scenarios[3:]
	if matrix := SafetyMatrix(a, b); len(matrix) != 1 || !matrix[0].ProtectsLedger() {
		t.Errorf("got %+v, want one fully tested row", matrix)
	}
}
