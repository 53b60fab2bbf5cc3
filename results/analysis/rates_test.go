package analysis

import (
	"encoding/json"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"lockcost/results"
)

func TestAStepPassesOnlyWhereItsUpperBoundDoes(t *testing.T) {
	saturated := stepRun(0, 1000, 1e6, 1e6)
	saturated.Verdict, saturated.Reasons = results.Saturated, []string{"900/s of 1000/s were achieved"}
	invalid := stepRun(0, 1000, 1e6, 1e6)
	invalid.Verdict, invalid.Reasons = results.Invalid, []string{"the driver stood still"}
	slow := stepRun(0, 980, 1e6, 1e6)
	unbounded := stepRun(0, 1000, 1e6, 1e6)
	unbounded.UpperNS = nil
	few := stepRun(0, 1000, 1e6, 1e6)
	few.Spans = map[results.SpanName]results.Span{results.SpanAcquire: {Count: 10}}
	good := stepRun(0, 1000, 4e6, 5e6)
	c := emptySweep()
	for name, s := range map[string]struct {
		runs    []results.Run
		outcome results.StepOutcome
		reason  string
	}{
		"bound at the limit":                 {[]results.Run{good}, results.StepPassed, ""},
		"bound just over it":                 {[]results.Run{stepRun(0, 1000, 4e6, 5e6+1)}, results.StepFailed, "over 5.00 ms"},
		"two of three over it":               {[]results.Run{good, stepRun(1, 1000, 4e6, 6e6), stepRun(2, 1000, 4e6, 7e6)}, results.StepFailed, "at most 6.00 ms"},
		"one of three over it":               {[]results.Run{good, stepRun(1, 1000, 9e6, 9e6), good}, results.StepPassed, ""},
		"nine runs, one over the limit":      {append(repeated(8, good), stepRun(8, 1000, 51e5, 6e6)), results.StepPassed, ""},
		"nine runs, two over the limit":      {append(repeated(7, good), stepRun(7, 1000, 51e5, 6e6), stepRun(8, 1000, 52e5, 6e6)), results.StepFailed, "at most 5.10 ms"},
		"six runs have an interval":          {repeated(6, stepRun(0, 1000, 4e6, 9e6)), results.StepPassed, ""},
		"six runs, one over the limit":       {append(repeated(5, good), stepRun(5, 1000, 51e5, 6e6)), results.StepFailed, "at most 5.10 ms"},
		"not achieved":                       {[]results.Run{slow}, results.StepFailed, "980/s of 1,000/s"},
		"one of seven saturated":             {append(repeated(6, good), saturated), results.StepFailed, "saturated: 900/s"},
		"one of nine saturated":              {append(repeated(8, good), saturated), results.StepPassed, ""},
		"saturated":                          {[]results.Run{saturated}, results.StepFailed, "saturated: 900/s"},
		"without an upper bound":             {[]results.Run{unbounded}, results.StepFailed, "too few operations"},
		"without the percentile":             {[]results.Run{few}, results.StepFailed, "too few operations"},
		"disturbed once":                     {[]results.Run{invalid}, results.StepUndecided, ""},
		"disturbed twice":                    {repeated(2, invalid), results.StepUndecided, ""},
		"disturbed five times":               {repeated(5, invalid), results.StepUndecided, ""},
		"not to be driven":                   {repeated(6, invalid), results.StepInstrument, "the driver stood still"},
		"disturbed, and then measured":       {[]results.Run{invalid, good}, results.StepPassed, ""},
		"mostly disturbed":                   {append(repeated(16, invalid), repeated(2, good)...), results.StepInstrument, "could not drive"},
		"not tried often enough":             {append(repeated(15, invalid), repeated(2, good)...), results.StepPassed, ""},
		"disturbed, and half of what counts": {append(repeated(15, invalid), repeated(3, good)...), results.StepPassed, ""},
		"interrupted only":                   {[]results.Run{{Interrupted: true, Verdict: results.Valid}}, results.StepUndecided, ""},
	} {
		step := Step(c, stepOf(1000, s.runs...), p99of5ms)
		if step.Outcome != s.outcome || !strings.Contains(step.Reason, s.reason) {
			t.Errorf("%s: %s (%s), want %s", name, step.Outcome, step.Reason, s.outcome)
		}
	}
	c.Plan.Arrivals = "poisson" // then fewer operations may be due than the rate says
	if step := Step(c, stepOf(1000, slow), p99of5ms); step.Outcome != results.StepPassed {
		t.Errorf("all random arrivals were answered: %s (%s)", step.Outcome, step.Reason)
	}
}

func TestAPathWithoutALockIsHeldToItsWholeJob(t *testing.T) {
	run := stepRun(0, 1000, 1e6, 1e6)
	run.Spans = map[results.SpanName]results.Span{results.SpanJob: {P99NS: new(int64(6e6))}}
	run.UpperNS = map[results.SpanName]map[results.Percentile]int64{results.SpanJob: {results.P99: 6e6}}
	p := stepOf(1000, run)
	p.Path.Path = "optimistic"
	if step := Step(emptySweep(), p, p99of5ms); step.Outcome != results.StepFailed || !strings.Contains(step.Reason, "total P99") {
		t.Errorf("%+v", step)
	}
}

func TestAnAnswerIsTheHighestRateBelowTheFirstThatFails(t *testing.T) {
	c := ladder(6, 250, 500, 1000, 1044)
	c.Points = append(c.Points, stepOf(4000, repeated(1, stepRun(0, 4000, 1e6, 1e6))...)) // passed by chance, above one that failed
	Conclude(c)
	a := c.Paths[0]
	if *a.MaxRatePerS != 1000 || *a.FirstFailingPerS != 1044 || a.Limit != results.LimitSystem || !a.Confirmed || len(a.Steps) != 5 {
		t.Errorf("%+v", a)
	}
	if len(SweepDoubts(c)) != 0 {
		t.Errorf("%v", SweepDoubts(c))
	}
	for name, other := range map[string]struct {
		c         *results.Capacity
		limit     results.Limit
		max       float64 // 0 for none
		confirmed bool
	}{
		"too few runs":         {ladder(5, 250, 1000, 1044), results.LimitSystem, 1000, false},
		"too far apart":        {ladder(6, 250, 1000, 1100), results.LimitSystem, 1000, false},
		"no rate":              {ladder(6, 10), results.LimitSystem, 0, true},
		"no rate as yet":       {ladder(6, 250), results.LimitSystem, 0, false},
		"all that were tried":  {passing(6, 250, 64000), results.LimitNone, 64000, true},
		"more could be tried":  {passing(6, 250, 500), results.LimitNone, 500, false},
		"the instrument's own": {undriven(1000, 1044), results.LimitInstrument, 1000, true},
	} {
		Conclude(other.c)
		a := other.c.Paths[0]
		if a.Limit != other.limit || a.Confirmed != other.confirmed || (a.MaxRatePerS == nil) != (other.max == 0) || a.MaxRatePerS != nil && *a.MaxRatePerS != other.max {
			t.Errorf("%s: %+v", name, a)
		}
		if doubts := SweepDoubts(other.c); (len(doubts) > 0) != (!other.confirmed || other.max == 0 || other.limit == results.LimitInstrument) {
			t.Errorf("%s: doubts %v", name, doubts)
		}
	}
}

func TestTheKneeIsWherePowerIsGreatest(t *testing.T) {
	steps := func(values ...float64) (steps []results.Step) { // rate, ms
		for i := 0; i < len(values); i += 2 {
			steps = append(steps, results.Step{RatePerS: values[i], ValueNS: new(int64(values[i+1] * 1e6)), Outcome: results.StepPassed})
		}
		return steps
	}
	if k := knee(steps(250, 1, 500, 1, 1000, 1.5, 2000, 9)); k == nil || *k != 1000 {
		t.Errorf("%v", k)
	}
	if k := knee(steps(250, 1, 500, 1, 1000, 1, 2000, 1)); k != nil {
		t.Errorf("power still grows, and the knee is %v", *k)
	}
	if k := knee(steps(250, 1, 500, 1, 1000, 9)); k != nil {
		t.Errorf("three steps show a knee at %v", *k)
	}
	undriven := steps(250, 1, 500, 1, 1000, 1.5, 2000, 9, 4000, 0.1)
	undriven[4].Outcome = results.StepInstrument
	if k := knee(undriven); k == nil || *k != 1000 {
		t.Errorf("%v", k)
	}
}

func TestTheLineThroughWaitIsFoundInBlocks(t *testing.T) {
	c := lined(func() int64 { return 0 })
	Conclude(c)
	var found bool
	for _, s := range c.Sensitivity {
		if s.Path == "setnx" && s.Line != nil {
			t.Errorf("setnx has a line of its own cost: %+v", s.Line)
		}
		if s.Path != "setnx-wait" || s.Percentile != results.P50 {
			continue
		}
		found = true
		l := s.Line
		if l == nil || l.N != 6 || l.Slope < 0.9999 || l.Slope > 1.0001 || l.InterceptNS < 99.9e3 || l.InterceptNS > 100.1e3 || l.R2Ratio < 0.9999 || l.WorstNS > 10 {
			t.Errorf("%+v", l)
		}
		if *l.SlopeLow > l.Slope || *l.SlopeHigh < l.Slope || l.Confidence < 0.95 {
			t.Errorf("%+v", l)
		}
		if at := s.Values[1]; at.Cost == nil || at.Cost.DeltaNS != 1100e3 || at.Level.N != 6 {
			t.Errorf("at 1 ms: %+v", at)
		}
	}
	if !found {
		t.Error("nothing was concluded about setnx-wait")
	}
	random := rand.New(rand.NewPCG(3, 4))
	c = lined(func() int64 { return random.Int64N(60e3) - 30e3 })
	Conclude(c)
	l := c.Sensitivity[2].Line
	if l.Slope < 0.95 || l.Slope > 1.05 || *l.SlopeLow >= *l.SlopeHigh || l.WorstNS == 0 || l.R2Ratio > 1 {
		t.Errorf("with noise: %+v", l)
	}
}

func TestTwoValuesAreNoLine(t *testing.T) {
	c := lined(func() int64 { return 0 })
	c.Points = c.Points[:3]
	Conclude(c)
	for _, s := range c.Sensitivity {
		if s.Line != nil {
			t.Errorf("%s: %+v", s.Path, s.Line)
		}
	}
}

// Whatever order the points were measured in, and however often it is
// concluded, the answers are the same.
func TestConclusionsDependOnThePointsAlone(t *testing.T) {
	c := ladder(6, 250, 500, 1000, 1044)
	noisy := lined(func() int64 { return 7 })
	c.Search.Varied = noisy.Search.Varied
	c.Points = append(c.Points, noisy.Points...)
	Conclude(c)
	paths, sensitivity := c.Paths, c.Sensitivity
	for range 5 {
		rand.Shuffle(len(c.Points), func(i, j int) { c.Points[i], c.Points[j] = c.Points[j], c.Points[i] })
		Conclude(c)
		if !reflect.DeepEqual(c.Paths, paths) || !reflect.DeepEqual(c.Sensitivity, sensitivity) {
			t.Fatal("another order of the points came to something else")
		}
	}
	text, err := json.Marshal(c)
	if err != nil {
		t.Fatal(err)
	}
	var again results.Capacity
	if err := json.Unmarshal(text, &again); err != nil {
		t.Fatal(err)
	}
	Conclude(&again)
	if !reflect.DeepEqual(again.Paths, paths) {
		t.Error("what was read back came to something else")
	}
}

func TestUpperBoundsAreOfOrderStatistics(t *testing.T) {
	for _, c := range []struct {
		n    int64
		q    float64
		rank int64 // by R's qbinom(0.975, n, q) + 1; 0 for none
	}{
		{367, 0.99, 0}, {368, 0.99, 368}, {1000, 0.99, 997}, {5, 0.5, 0}, {6, 0.5, 6}, {100, 0.5, 61}, {100_000, 0.999, 99_921},
	} {
		rank, ok := upperRank(c.n, c.q)
		if ok != (c.rank > 0) || ok && (rank < c.rank-1 || rank > c.rank+1) {
			t.Errorf("n %d, q %v: rank %d, %v, want %d", c.n, c.q, rank, ok, c.rank)
		}
	}
}
