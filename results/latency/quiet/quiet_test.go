package quiet_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/results/latency/quiet"
	"lockcost/results/resultstest"
)

func repeat(n int, ns int64) []int64 { return slices.Repeat([]int64{ns}, n) }

// summarize returns a summarized record of the entries, on lockcost's own servers or on the user's.
func summarize(t *testing.T, external bool, entries ...latency.Entry) *latency.Record {
	t.Helper()
	r := &latency.Record{Entries: entries}
	if external {
		r.Plan.Env = results.ExternalEnv
	}
	if err := analysis.SummarizeRecord(r); err != nil {
		t.Fatal(err)
	}
	return r
}

// roundsOf returns two paths with a round for each letter. An operation takes 0.2 ms, or 8 ms if it was
// disturbed.
func roundsOf(letters string) []latency.Entry {
	entries := []latency.Entry{resultstest.Entry("setnx"), resultstest.Entry("fencing")}
	for i, letter := range letters {
		var round latency.Round
		switch letter {
		case '.': // quiet
			round = resultstest.WithNoise(i, repeat(500, 200e3), nil)
		case 'b': // bursts
			round = resultstest.WithNoise(i, repeat(400, 200e3), repeat(100, 8e6))
		case 'h': // bursts, and few operations
			round = resultstest.WithNoise(i, repeat(50, 200e3), repeat(20, 8e6))
		case 's': // bursts, and a server stalls
			round = resultstest.WithNoise(i, slices.Concat(repeat(388, 200e3), repeat(12, 30e6)), repeat(100, 8e6))
		case 'f': // bursts, and 28 errors
			round = resultstest.WithNoise(i, repeat(372, 200e3), repeat(100, 200e3))
			round.Offered, round.Errors = 500, map[string]int64{"redis-oom": 28}
		case 'B': // busy throughout
			round = resultstest.WithNoise(i, nil, append(repeat(499, 8e6), 200e3))
		case 'D': // busy throughout, so that the driver starts most operations late
			round = resultstest.WithNoise(i, nil, append(repeat(499, 8e6), 200e3))
			round.Spans[latency.SpanAcquireIntended] = round.Spans[latency.SpanAcquire]
			round.Spans[latency.SpanAcquire] = resultstest.Round(i, 200e3).Spans[latency.SpanAcquire]
			round.Driver.Excluded = 499
			round.Driver.ExcludedDisturbed = 499
			analysis.SetVerdicts(&round, entries[0], latency.Plan{})
		case 'i', 'I': // invalid, on a quiet or a busy machine
			round = resultstest.WithNoise(i, repeat(500, 200e3), nil)
			if round.Verdict = latency.Invalid; letter == 'I' {
				round.DisturbedRatio = 1
			}
		case 'u': // steal at unknown times
			round = resultstest.WithNoise(i, slices.Concat(repeat(400, 200e3), repeat(100, 8e6)), nil)
			round.StealRatio, round.Disturbance = 0.1, latency.Steal
		case 'w': // a pause in the warm-up
			round = resultstest.WithNoise(i, repeat(500, 200e3), nil)
			round.StealRatio, round.LongestPauseNS = 0.025, 100e6
		case 't': // bursts, in which 40 operations time out
			round = resultstest.WithWaitTimeouts(40, i, repeat(460, 200e3)...)
			round.DisturbedRatio = 0.08
			for _, span := range latency.Metrics {
				round.Spans[span.Quiet()] = resultstest.Round(i, repeat(460, 200e3)...).Spans[span]
				round.Spans[span.FailedDisturbed()] = round.Spans[span.Failed()]
			}
		case 'Z': // a long pause
			round = resultstest.WithNoise(i, repeat(200, 200e3), repeat(300, 3e9))
			round.LongestPauseNS = 3e9
		}
		entries[0].Rounds, entries[1].Rounds = append(entries[0].Rounds, round), append(entries[1].Rounds, round)
	}
	return entries
}

var p99Within1ms = latency.SLO{Span: latency.SpanAcquire, Percentile: results.P99, LimitNS: 1e6}

func TestPick(t *testing.T) {
	const acquire = latency.SpanAcquire
	const met, missed, open = latency.SLOMet, latency.SLOMissed, latency.SLOInconclusive
	for _, c := range []struct {
		rounds             string
		external           bool
		p99, unfiltered    time.Duration // no P99 means that it is withheld
		disturbed, stalled bool
		slo                latency.SLOOutcome
	}{
		{rounds: "......", p99: 200e3, slo: met},
		{rounds: "bbbbbb", p99: 200e3, unfiltered: 8e6, slo: met},
		{rounds: "BB......", p99: 200e3, unfiltered: 8e6, slo: met},
		{rounds: "wwwwww", p99: 200e3, slo: met},
		{rounds: "ssssss", p99: 30e6, unfiltered: 30e6, stalled: true, slo: missed},
		{rounds: "BBBBBB", slo: open},
		{rounds: "B.BBBBB.BB", slo: open},
		{rounds: "DDDDDD", slo: open},
		{rounds: "uuuuuu", slo: open},
		{rounds: "hhhhhh", slo: open},
		// The errors are 0.9 % of all operations, but 1.1 % of those that are kept.
		{rounds: "fbbbbb", p99: 200e3, unfiltered: 8e6, slo: open},
		{rounds: "ffbbbb", p99: 200e3, unfiltered: 8e6, slo: missed},
		{rounds: "t.....", p99: 200e3, unfiltered: 100e6, slo: open},

		{rounds: "BB......", external: true, p99: 200e3, unfiltered: 8e6, slo: met},
		{rounds: "BBBBBB", external: true, p99: 8e6, disturbed: true, slo: open},
		{rounds: "DDDDDD", external: true, p99: 8e6, disturbed: true, slo: open},
		{rounds: "hhhhhh", external: true, p99: 8e6, disturbed: true, slo: open},
	} {
		t.Run(c.rounds, func(t *testing.T) {
			r := summarize(t, c.external, roundsOf(c.rounds)...)
			row := analysis.Rows(r.Entries)[1]
			near := func(ns int64, want time.Duration) bool { return time.Duration(ns-int64(want)).Abs() <= want/100 }
			cell := row.Cell(acquire, results.P99)
			if p99 := cell.Latency; row.Disturbed() != c.disturbed || !near(p99.ValueNS, c.p99) ||
				!near(p99.UnfilteredNS, c.unfiltered) {
				t.Errorf("disturbed = %v, P99 %+v; want %+v", row.Disturbed(), p99, c)
			}
			if withheld := cell.Problem != nil && cell.Problem.Kind == analysis.BusyMachine; withheld != (c.p99 == 0) {
				t.Errorf("got the problem %+v beside a P99 of %v", cell.Problem, c.p99)
			}
			if got := analysis.CheckSLOs(r, []latency.SLO{p99Within1ms})[1]; got.Outcome != c.slo {
				t.Errorf("SLO %+v, want the outcome %v", got, c.slo)
			}
			failed := 28*strings.Count(c.rounds, "f") + 40*strings.Count(c.rounds, "t")
			if got := analysis.CountOutcomes(row.Entry).Errors; got != int64(failed) {
				t.Errorf("got %d errors, want %d", got, failed)
			}
			if cost := row.Cost[acquire][results.P99]; (cost.Interval == nil) != (c.p99 == 0) {
				t.Errorf("got the cost %+v beside a P99 of %v", cost, c.p99)
			}
			if got := analysis.FindStalls(r.Entries, acquire).LongestNS > 0; got != c.stalled {
				t.Errorf("a server stalled = %v, want %v", got, c.stalled)
			}
		})
	}
}

func TestPick_AllPathsAlike(t *testing.T) {
	r := summarize(t, false, roundsOf("B......")[0], roundsOf("s......")[1])
	if cost := r.Entries[1].Cost[latency.SpanAcquire][results.P99]; cost.Rounds != 6 || len(r.Entries[1].Selected()) != 6 {
		t.Errorf("got %+v, want the round that was busy for one path left out of both", cost)
	}
}

// A run that is too short for any percentile would have none on a quiet machine either.
func TestPick_OneDisturbedOperation(t *testing.T) {
	e := resultstest.Entry("setnx")
	e.Rounds = []latency.Round{resultstest.WithNoise(0, nil, repeat(1, 8e6))}
	problem := analysis.ProblemOf(summarize(t, false, e).Entries[0], latency.SpanAcquire)
	if problem == nil || problem.Kind != analysis.TooFewSamples {
		t.Errorf("got %+v, want too few samples", problem)
	}
}

func TestPick_HotKey(t *testing.T) {
	for name, c := range map[string]struct {
		noise latency.Noise
		want  bool
	}{
		"a daemon":    {latency.Noise{OtherProcessesRatio: 0.006, DisturbedRatio: 0.04}, false},
		"a pause":     {latency.Noise{LongestPauseNS: 100e6, DisturbedRatio: 0.02}, true},
		"a busy loop": {latency.Noise{OtherProcessesRatio: 0.4, DisturbedRatio: 1}, true},
	} {
		e := resultstest.Entry("setnx", 100)
		e.Rounds[0].Noise, e.Rounds[0].Contention = c.noise, &latency.Contention{}
		quiet.Pick(latency.Comparison{Entries: []*latency.Entry{&e}}, latency.Plan{Locking: latency.Locking{Keys: 1}})
		if e.Disturbed() != c.want || len(e.Selected()) != 1 || len(e.TooNoisy) > 0 {
			t.Errorf("%s: got %+v and %v, want disturbed = %v", name, e.Rounds[0].Selection, e.TooNoisy, c.want)
		}
	}
}

func TestRoundsLeft(t *testing.T) {
	for rounds, want := range map[string]int{
		"": 8, "bbb": 5, "bbbbbbbb": 0, "..BB....": 0, "..BBB...": 1, "BBBBBBB.": 5, "BBBBBBBB": 0,
		"..ii....": 0, "..iii...": 1, "..iBB...": 1, "IIIBBBBB": 0, "iiiiiiii": 0,
		".BBBBBBBBBB": 5, ".BBBBBBBBBBB": 0, ".iiiiiiiiiii": 0, "hhhhhhBB": 1, "hhhhhhBBhh": 0,
	} {
		if got := quiet.RoundsLeft(latency.Comparisons(roundsOf(rounds))[0], 8); got != want {
			t.Errorf("after %q, %d of 8 rounds are left, want %d", rounds, got, want)
		}
	}
}

func TestRepeat(t *testing.T) {
	for rounds, want := range map[string]int{"......": 6, "..Z...": 5, "ZZZZZZZZ": 2} {
		var entries []latency.Entry
		for n := range len(rounds) {
			next := roundsOf(rounds[:n+1])
			for i, e := range entries {
				copy(next[i].Rounds, e.Rounds)
			}
			entries = next
			quiet.Repeat(latency.Comparisons(entries)[0], n)
		}
		if got := latency.Comparisons(entries)[0].Rounds(); got != want {
			t.Errorf("of %q, %d rounds count, want %d", rounds, got, want)
		}
	}
}

func TestServerStalls(t *testing.T) {
	for rounds, want := range map[string][]int64{"s": {10e6, 30e6}, "b": {}, "B": {}} {
		got := quiet.ServerStalls([]int64{10e6, 30e6, 100e6}, roundsOf(rounds)[0].Rounds)
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", rounds, got, want)
		}
	}
}
