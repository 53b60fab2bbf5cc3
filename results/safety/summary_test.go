package safety

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"testing"
)

// Seven trials, of which one is inconclusive and one does not report tokens.
func summedScenario() Scenario {
	s := Scenario{Scenario: "lost-write", Path: "fencing", Runs: trialsOf(7, map[Event][]int64{
		DoubleGrant: {0, 2, 0, 1, 0, 5, 9}, RecordedTwice: {0},
		RepeatedToken: {1, 1, 1, 1, 1, 1, 1}})}
	for i := range s.Runs {
		t := &s.Runs[i]
		t.Times[FirstWrite] = int64(1000 + i)
	}
	delete(s.Runs[3].Events, RepeatedToken)
	s.Runs[0].Times[Outage] = 2000
	s.Runs[6].Inconclusive = "the key was on the candidate"
	s.Runs[6].Times[Outage] = 1500
	return s
}

func TestSummarizeFailover_Totals(t *testing.T) {
	f := &Failover{Scenarios: []Scenario{summedScenario()}}
	SummarizeFailover(f)
	once, _ := json.Marshal(f)
	SummarizeFailover(f)
	if twice, _ := json.Marshal(f); string(twice) != string(once) {
		t.Error("SummarizeFailover is not idempotent")
	}
	s := f.Scenarios[0]
	got := []int64{int64(s.Trials), int64(s.Inconclusive), s.DoubleGrants, s.RecordedTwice, s.RepeatedTokens}
	if want := []int64{7, 1, 8, 0, 5}; !reflect.DeepEqual(got, want) {
		t.Errorf("sums %v, want %v", got, want)
	}
	for event, want := range map[Event][2]int{
		DoubleGrant: {3, 6}, RecordedTwice: {0, 6}, RepeatedToken: {5, 5}, LostGrant: {},
	} {
		if happened, checked := s.Occurrences(event); [2]int{happened, checked} != want {
			t.Errorf("%s: got %d of %d trials, want %v", event, happened, checked, want)
		}
	}
	want := map[Timing]Median{
		FirstWrite: {N: 6, MedianNS: 1003}, Outage: {N: 1, MedianNS: 2000},
	}
	if !maps.Equal(s.Times, want) {
		t.Errorf("times = %+v, want %+v", s.Times, want)
	}
	if f.Count() != 7 || f.Inconclusive() != 0 {
		t.Errorf("got %d trials and %d inconclusive scenarios, want 7 and 0", f.Count(), f.Inconclusive())
	}
}

func TestSummarizeFailover_AllEvents(t *testing.T) {
	events := map[Event][]int64{}
	for i, event := range Events {
		events[event] = []int64{int64(i + 1)}
	}
	s := Scenario{Runs: trialsOf(1, events)}
	summarizeScenario(&s)
	text, err := json.Marshal(s)
	if err != nil {
		t.Fatal(err)
	}
	var fields map[string]any
	if err := json.Unmarshal(text, &fields); err != nil {
		t.Fatal(err)
	}
	for i, event := range Events {
		if fields[string(event)] != float64(i+1) {
			t.Errorf("%s: %v, want %d", event, fields[string(event)], i+1)
		}
	}
}

func TestFailover_Inconclusive(t *testing.T) {
	inconclusive := trialsOf(2, nil)
	inconclusive[0].Inconclusive, inconclusive[1].Inconclusive = "a", "b"
	half := trialsOf(2, nil)
	half[0].Inconclusive = "a"
	f := &Failover{Scenarios: []Scenario{{Runs: inconclusive}, {Runs: half}, {Runs: trialsOf(2, nil)}, {}}}
	SummarizeFailover(f)
	if f.Inconclusive() != 1 || f.Count() != 6 {
		t.Errorf("got %d inconclusive scenarios and %d trials, want 1 and 6", f.Inconclusive(), f.Count())
	}
}

func TestSummarizeFailover_OpenOutage(t *testing.T) {
	for _, test := range []struct {
		open []int // trials, of six that took 1000 to 1005 ns
		want bool
	}{{nil, false}, {[]int{5}, false}, {[]int{0}, true}, {[]int{2, 3, 4, 5}, true}} {
		s := Scenario{Scenario: "crash-steady", Path: "setnx",
			Runs: trialsOf(6, map[Event][]int64{DoubleGrant: {0}})}
		for i := range s.Runs {
			s.Runs[i].Times[Outage], s.Runs[i].Times[FirstWrite] = int64(1000+i), int64(1000+i)
		}
		for _, i := range test.open {
			s.Runs[i].OutageOpen = true
		}
		summarizeScenario(&s)
		if s.Times[Outage].LowerBound != test.want || s.Times[FirstWrite].LowerBound {
			t.Errorf("open in %v: got outage %+v, first write %+v; want LowerBound %v and false",
				test.open, s.Times[Outage], s.Times[FirstWrite], test.want)
		}
	}
}

func TestBlockageOf_NamesEachPathOnce(t *testing.T) {
	blocked := func(path string, orders int64) Scenario {
		liveness := &Liveness{Unpaid: map[Blocker]int64{BlockedByNoReplica: orders}}
		return Scenario{Path: path, Runs: []Trial{{Liveness: liveness}}}
	}
	f := &Failover{Scenarios: []Scenario{blocked("a", 0), blocked("b", 9), blocked("b", 5)}}
	if got := BlockageOf(f, BlockedByNoReplica).Paths; !slices.Equal(got, []string{"b"}) {
		t.Errorf("got %q, want only b", got)
	}
}

// trialsOf returns n trials with these events. Each event has a list with one value
// per trial, which is repeated if it is too short.
func trialsOf(n int, events map[Event][]int64) []Trial {
	trials := make([]Trial, n)
	for i := range trials {
		trials[i] = Trial{Index: i, Events: map[Event]int64{}, Errors: map[string]int64{},
			Times: map[Timing]int64{}}
		for event, values := range events {
			trials[i].Events[event] = values[i%len(values)]
		}
	}
	return trials
}
