package analysis

import (
	"slices"
	"testing"

	"lockcost/results"
	"lockcost/results/resultstest"
)

func safe(s Safety) bool {
	return s.Untested() == nil && s.Harmless(results.ChargedTwice, results.RecordedTwice)
}

func TestSafetyOf_Harms(t *testing.T) {
	type harms = []results.Event
	for _, c := range []struct {
		events resultstest.Events
		want   harms
		safe   bool
	}{
		{resultstest.Events{results.DoubleGrant: 1, results.OrphanedLock: 9}, nil, true},
		{resultstest.Events{results.PaidNotRecorded: 1}, harms{results.PaidNotRecorded}, true},
		{resultstest.Events{results.RecordedTwice: 1}, harms{results.RecordedTwice}, false},
		{resultstest.Events{results.Stuck: 5, results.ChargedTwice: 1}, harms{results.ChargedTwice, results.Stuck}, false},
	} {
		// A clean record of the same path must not hide the harm.
		s := SafetyOf("p", resultstest.Failover("p", c.events), resultstest.Failover("p", nil))
		if got := s.Cells[results.ClassSlowHolder].Harms; !slices.Equal(got, c.want) || safe(s) != c.safe {
			t.Errorf("%v: harms %q, safe %v; want %q, %v", c.events, got, safe(s), c.want, c.safe)
		}
	}
}

func TestSafetyOf_RetryFails(t *testing.T) {
	f := resultstest.Failover("p", nil)
	f.Scenarios[0].Runs[0].Liveness = &results.Liveness{Unpaid: map[results.Blocker]int64{results.BlockedByNoReplica: 1}}
	if s := SafetyOf("p", f); safe(s) {
		t.Errorf("got %+v as safe, want an incomplete order to rule that out", s)
	}
}

func TestSafetyOf_OutsideMatrix(t *testing.T) {
	f := resultstest.Failover("p", nil)
	f.Scenarios = append(f.Scenarios, results.Scenario{
		Scenario: "other", Path: "p", Runs: []results.Trial{{Events: resultstest.Events{results.ChargedTwice: 1}}},
	})
	if s := SafetyOf("p", f); !safe(s) {
		t.Errorf("got %+v, want no harm in any cell", s)
	}
}

func TestSafetyOf_Untested(t *testing.T) {
	for name, change := range map[string]func(*results.Failover){
		"not run":          func(f *results.Failover) { f.Scenarios = f.Scenarios[1:] },
		"inconclusive":     func(f *results.Failover) { f.Scenarios[0].Runs[0].Inconclusive = "too late" },
		"another variant":  func(f *results.Failover) { f.Scenarios[0].Variant = "mild" },
		"unknown coverage": func(f *results.Failover) { delete(f.Coverage["p"], results.ClassCrash) },
		"one of two scenarios": func(f *results.Failover) {
			f.Coverage["p"][results.ClassCrash] = results.Coverage{Scenarios: []string{"crash", "other"}}
		},
	} {
		f := resultstest.Failover("p", nil)
		change(f)
		s := SafetyOf("p", f)
		if !slices.Equal(s.Untested(), []results.FaultClass{results.ClassCrash}) || safe(s) {
			t.Errorf("%s: untested %v, safe %v; want [crash], false", name, s.Untested(), safe(s))
		}
	}
}

func TestSafetyOf_InconclusiveHarm(t *testing.T) {
	f := resultstest.Failover("p", nil)
	f.Scenarios[0].Runs = append(f.Scenarios[0].Runs, results.Trial{
		Inconclusive: "false failover", Events: resultstest.Events{results.RecordedTwice: 1},
	})
	if s := SafetyOf("p", f); safe(s) || s.With(results.RecordedTwice) != nil {
		t.Errorf("safe %v, recorded twice in %v; want false and no class", safe(s), s.With(results.RecordedTwice))
	}
}

func TestSafetyOf_NotApplicable(t *testing.T) {
	f := resultstest.Failover("p", nil)
	f.Scenarios = f.Scenarios[1:]
	f.Coverage["p"][results.ClassCrash] = results.Coverage{NotApplicable: "no lock server"}
	if s := SafetyOf("p", f); !safe(s) {
		t.Errorf("untested %v, want none", s.Untested())
	}
}

func TestSafetyMatrix_CombinesRecords(t *testing.T) {
	a, b := resultstest.Failover("p", nil), resultstest.Failover("p", nil)
	a.Scenarios, b.Scenarios = a.Scenarios[:3], b.Scenarios[3:]
	if matrix := SafetyMatrix(a, b); len(matrix) != 1 || !safe(matrix[0]) {
		t.Errorf("got %+v, want one fully tested row", matrix)
	}
}
