package analysis

import (
	"encoding/json"
	"math"
	"reflect"
	"testing"

	"lockcost/results"
)

// Seven trials, of which one is inconclusive and one does not report tokens.
func summedScenario() results.Scenario {
	s := results.Scenario{Scenario: "lost-write", Path: "fencing", Runs: trialsOf(7, map[results.Event][]int64{
		results.DoubleGrant: {0, 2, 0, 1, 0, 5, 9}, results.DuplicateCharge: {0},
		results.RepeatedToken: {1, 1, 1, 1, 1, 1, 1}})}
	for i := range s.Runs {
		t := &s.Runs[i]
		t.Granted, t.Held, t.Unreplicated, t.Expired, t.FalseFailovers = 10, 4, 3, 2, 1
		t.Errors = map[string]int64{"redis-timeout": 2}
		t.Times[results.Detected] = int64(1000 + i)
	}
	s.Runs[2].Errors["ledger-timeout"] = 5
	delete(s.Runs[3].Events, results.RepeatedToken)
	s.Runs[0].Times[results.FirstGrant] = 2000
	s.Runs[6].Inconclusive = "the key was on the candidate"
	s.Runs[6].Times[results.Elected] = 1500
	return s
}

func TestSummarizeFailover_Totals(t *testing.T) {
	f := &results.Failover{Scenarios: []results.Scenario{summedScenario()}}
	SummarizeFailover(f)
	once, _ := json.Marshal(f)
	SummarizeFailover(f)
	if twice, _ := json.Marshal(f); string(twice) != string(once) {
		t.Error("SummarizeFailover is not idempotent")
	}
	s := f.Scenarios[0]
	got := []int64{int64(s.Trials), int64(s.Inconclusive), s.DoubleGrants, s.DuplicateCharges, s.RepeatedTokens,
		s.Granted, s.Held, s.Unreplicated, s.Expired, s.FalseFailovers}
	if want := []int64{7, 1, 8, 0, 5, 60, 24, 18, 12, 7}; !reflect.DeepEqual(got, want) {
		t.Errorf("sums %v, want %v", got, want)
	}
	if want := map[string]int64{"redis-timeout": 12, "ledger-timeout": 5}; !reflect.DeepEqual(s.Errors, want) {
		t.Errorf("errors %v, want %v", s.Errors, want)
	}
	want := map[results.Event]results.Proportion{results.DoubleGrant: ProportionOf(3, 6),
		results.DuplicateCharge: ProportionOf(0, 6), results.RepeatedToken: ProportionOf(5, 5)}
	if !reflect.DeepEqual(s.Proportions, want) {
		t.Errorf("shares %v, want %v", s.Proportions, want)
	}
	if f.Count() != 7 || f.Inconclusive() != 0 {
		t.Errorf("got %d trials and %d inconclusive scenarios, want 7 and 0", f.Count(), f.Inconclusive())
	}
}

func TestSummarizeFailover_Timings(t *testing.T) {
	s := summedScenario()
	summarizeScenario(&s)
	detected := s.Times[results.Detected]
	if detected.N != 6 || detected.MedianNS != 1003 || *detected.LowNS != 1000 || *detected.HighNS != 1005 ||
		math.Abs(detected.Confidence-0.96875) > 1e-9 {
		t.Errorf("detected = %+v, want 1003 [1000, 1005] from 6 trials", detected)
	}
	first := s.Times[results.FirstGrant]
	if first.N != 1 || first.MedianNS != 2000 || first.LowNS != nil || first.HighNS != nil {
		t.Errorf("first grant = %+v, want 2000 without an interval", first)
	}
	if l, ok := s.Times[results.Elected]; ok {
		t.Errorf("elected = %+v, want no timing from an inconclusive trial", l)
	}
}

func TestSummarizeFailover_AllEvents(t *testing.T) {
	events := map[results.Event][]int64{}
	for i, event := range results.Events {
		events[event] = []int64{int64(i + 1)}
	}
	s := results.Scenario{Runs: trialsOf(1, events)}
	summarizeScenario(&s)
	text, err := json.Marshal(s)
	if err != nil {
		t.Fatal(err)
	}
	var fields map[string]any
	if err := json.Unmarshal(text, &fields); err != nil {
		t.Fatal(err)
	}
	for i, event := range results.Events {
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
	f := &results.Failover{Scenarios: []results.Scenario{{Runs: inconclusive}, {Runs: half}, {Runs: trialsOf(2, nil)}, {}}}
	SummarizeFailover(f)
	if f.Inconclusive() != 1 || f.Count() != 6 {
		t.Errorf("got %d inconclusive scenarios and %d trials, want 1 and 6", f.Inconclusive(), f.Count())
	}
	if len(f.Scenarios[0].Proportions) != 0 {
		t.Errorf("got proportions %v from inconclusive trials, want none", f.Scenarios[0].Proportions)
	}
}

func TestSummarizeFailover_ReplicationWindows(t *testing.T) {
	steady := func(change func(*results.Scenario), losses ...int64) results.Scenario {
		s := results.Scenario{Scenario: "crash-steady", Path: "setnx", RatePerS: 1000, DownAfterNS: 1e9,
			Runs: trialsOf(len(losses), map[results.Event][]int64{results.LostGrant: losses})}
		change(&s)
		return s
	}
	f := &results.Failover{
		Scenarios: []results.Scenario{
			steady(func(s *results.Scenario) {}, 0, 3, 1, 0),
			steady(func(s *results.Scenario) { s.DownAfterNS = 5e8 }, 0, 1), // the same window
			steady(func(s *results.Scenario) { s.RatePerS = 500 }, 1),
			steady(func(s *results.Scenario) { s.ReplicaRTTNS = 1e6 }, 1),
			steady(func(s *results.Scenario) { s.Variant = "two-replicas" }, 1),
			steady(func(s *results.Scenario) { s.Scenario = "lost-write" }, 1),
			steady(func(s *results.Scenario) { s.Path, s.Options = "setnx-wait", map[string]string{"round-trips": "2"} }, 0, 0),
		},
		Windows: []results.Window{
			{Path: "setnx", RatePerS: 500, Visible: results.Span{Count: 10, MeanNS: 1e6}},
			{Path: "setnx", RatePerS: 1000, Visible: results.Span{Count: 10, MeanNS: 1e6},
				Measured: &results.Proportion{Total: 4}},
			{Path: "setnx-wait:round-trips=2", RatePerS: 500},
		},
	}
	SummarizeFailover(f)
	for i, want := range []struct {
		predicted float64
		measured  *results.Proportion
	}{
		{1 - math.Exp(-0.5), new(ProportionOf(3, 6))},
		{1 - math.Exp(-1), nil},
		{0, new(ProportionOf(0, 2))},
	} {
		w := f.Windows[i]
		if math.Abs(w.PredictedLoss-want.predicted) > 1e-12 || !reflect.DeepEqual(w.Measured, want.measured) {
			t.Errorf("window %d: %v, %v; want %v, %v", i, w.PredictedLoss, w.Measured, want.predicted, want.measured)
		}
	}
}

func TestFailover_Label(t *testing.T) {
	f := &results.Failover{Scenarios: []results.Scenario{
		{Scenario: "crash", DownAfterNS: 5e8, Path: "setnx"},
		{Scenario: "crash", DownAfterNS: 1e9, Path: "setnx"},
		{Scenario: "crash", DownAfterNS: 1e9, ReplicaRTTNS: 1e6, Path: "setnx"},
		{Scenario: "partition", Variant: "min-replicas", DownAfterNS: 1e9, Path: "setnx",
			Options: map[string]string{"a": "1"}},
		{Scenario: "partition", DownAfterNS: 5e8, Path: "setnx"},
	}}
	want := []string{"crash, down-after 500ms, replica RTT 0s", "crash, down-after 1s, replica RTT 0s",
		"crash, down-after 1s, replica RTT 1ms", "partition, min-replicas", "partition"}
	for i, s := range f.Scenarios {
		if got := f.Label(s); got != want[i] {
			t.Errorf("label %q, want %q", got, want[i])
		}
	}
	if got := f.Scenarios[3].PathLabel(); got != "setnx:a=1" {
		t.Errorf("PathLabel = %q, want setnx:a=1", got)
	}
}

func TestSummarizeFailover_OpenOutage(t *testing.T) {
	for _, test := range []struct {
		open []int // trials, of six that took 1000 to 1005 ns
		want bool
	}{{nil, false}, {[]int{5}, true}, {[]int{2, 3, 4, 5}, true}} {
		s := results.Scenario{Scenario: "crash-steady", Path: "setnx",
			Runs: trialsOf(6, map[results.Event][]int64{results.DoubleGrant: {0}})}
		for i := range s.Runs {
			s.Runs[i].Times[results.Outage], s.Runs[i].Times[results.Elected] = int64(1000+i), int64(1000+i)
		}
		for _, i := range test.open {
			s.Runs[i].OutageOpen = true
		}
		summarizeScenario(&s)
		if s.Times[results.Outage].LowerBound != test.want || s.Times[results.Elected].LowerBound {
			t.Errorf("open in %v: got outage %+v, elected %+v; want LowerBound %v and false",
				test.open, s.Times[results.Outage], s.Times[results.Elected], test.want)
		}
	}
}
