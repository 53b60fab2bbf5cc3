package analysis

import (
	"slices"
	"strings"
	"testing"
	"time"

	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/resultstest"
)

// roundsOf returns two summarized paths with a round for each letter. An operation takes 0.2 ms, or 8 ms if it was
// disturbed.
func roundsOf(t *testing.T, letters string) []latency.Entry {
	t.Helper()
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
			SetVerdicts(&round, entries[0], latency.Plan{})
		case 'i', 'I': // invalid, on a quiet or a busy machine
			round = resultstest.WithNoise(i, repeat(500, 200e3), nil)
			if round.Verdict = latency.Invalid; letter == 'I' {
				round.DisturbedRatio = 1
			}
		case 'u': // steal at unknown times
			round = resultstest.WithNoise(i, slices.Concat(repeat(400, 200e3), repeat(100, 8e6)), nil)
			round.StealRatio, round.Disturbance = 0.1, latency.Steal
		case 'L': // busy throughout, with a long delay that this can explain
			round = resultstest.WithNoise(i, nil, append(repeat(499, 200e3), 450e6))
		case 'S': // busy throughout, and a server stalls
			round = resultstest.WithNoise(i, nil, slices.Concat(repeat(400, 200e3), repeat(100, 2e9)))
		}
		entries[0].Rounds, entries[1].Rounds = append(entries[0].Rounds, round), append(entries[1].Rounds, round)
	}
	if err := Summarize(entries); err != nil {
		t.Fatal(err)
	}
	return entries
}

func TestSummarize_Noise(t *testing.T) {
	const acquire = latency.SpanAcquire
	slo := latency.SLO{Span: acquire, Percentile: results.P99, LimitNS: 1e6}
	for _, c := range []struct {
		rounds             string
		p99, unfiltered    time.Duration
		disturbed, stalled bool
		slo                latency.SLOOutcome
	}{
		{rounds: "......", p99: 200e3, slo: latency.SLOMet},
		{rounds: "bbbbbb", p99: 200e3, unfiltered: 8e6, slo: latency.SLOMet},
		{rounds: "BB......", p99: 200e3, unfiltered: 8e6, slo: latency.SLOMet},
		{rounds: "ssssss", p99: 30e6, unfiltered: 30e6, stalled: true, slo: latency.SLOMissed},
		{rounds: "...S...", p99: 2e9, disturbed: true, stalled: true, slo: latency.SLOMissed},
		{rounds: "BBBBBB", p99: 8e6, disturbed: true, slo: latency.SLOInconclusive},
		{rounds: "B.BBBBB.BB", p99: 8e6, disturbed: true, slo: latency.SLOInconclusive},
		{rounds: "DDDDDD", p99: 8e6, disturbed: true, slo: latency.SLOInconclusive},
		{rounds: "uuuuuu", p99: 8e6, disturbed: true, slo: latency.SLOInconclusive},
		{rounds: "L......", p99: 200e3, unfiltered: 200e3, slo: latency.SLOInconclusive},
		{rounds: "hhhhhh", p99: 8e6, disturbed: true, slo: latency.SLOInconclusive},
		// The errors are 0.9 % of all operations, but 1.1 % of those that are kept.
		{rounds: "fbbbbb", p99: 200e3, unfiltered: 8e6, slo: latency.SLOInconclusive},
		{rounds: "ffbbbb", p99: 200e3, unfiltered: 8e6, slo: latency.SLOMissed},
	} {
		t.Run(c.rounds, func(t *testing.T) {
			entries := roundsOf(t, c.rounds)
			e := entries[1]
			near := func(ns int64, want time.Duration) bool { return time.Duration(ns-int64(want)).Abs() <= want/100 }
			p99 := e.Summary[acquire][results.P99]
			if e.Disturbed(acquire) != c.disturbed || !near(p99.ValueNS, c.p99) || !near(p99.UnfilteredNS, c.unfiltered) {
				t.Errorf("disturbed = %v, P99 %+v; want %+v", e.Disturbed(acquire), p99, c)
			}
			if got := (subject{e, new(latency.Record)}).check(slo); got.Outcome != c.slo {
				t.Errorf("SLO %+v, want the outcome %v", got, c.slo)
			}
			if got, want := CountOutcomes(&e).Errors, 28*strings.Count(c.rounds, "f"); got != int64(want) {
				t.Errorf("got %d errors, want %d", got, want)
			}
			if cost := e.Cost[acquire][results.P99]; cost.Interval == nil {
				t.Errorf("got the cost %+v at P99, want one with a confidence interval", cost)
			}
			if got := FindStalls(entries, acquire).LongestNS > 0; got != c.stalled {
				t.Errorf("a server stalled = %v, want %v", got, c.stalled)
			}
		})
	}
}

func TestSummarize_NoiseIsLeftOutOfAllPathsAlike(t *testing.T) {
	for rounds, want := range map[[2]string]int64{{"bbbbbb", "fbbbbb"}: 0, {"B......", "S......"}: 2e9 - 8e6} {
		entries := []latency.Entry{roundsOf(t, rounds[0])[0], roundsOf(t, rounds[1])[1]}
		if err := Summarize(entries); err != nil {
			t.Fatal(err)
		}
		if got := entries[1].Cost[latency.SpanAcquire][results.P99].DiffNS; got != want {
			t.Errorf("%q: got a cost of %d ns, want %d", rounds, got, want)
		}
	}
}

func TestRoundsLeft(t *testing.T) {
	for rounds, want := range map[string]int{
		"": 8, "bbb": 5, "bbbbbbbb": 0, "..BB....": 0, "..BBB...": 1, "BBBBBBB.": 5, "BBBBBBBB": 0, ".BBBBBBBBB": 0,
		"..ii....": 0, "..iii...": 1, "..iBB...": 1, "IIIBBBBB": 1, "iiiiiiii": 0, ".iiiiiiiii": 0,
	} {
		if got := RoundsLeft(latency.Comparisons(roundsOf(t, rounds))[0], 8); got != want {
			t.Errorf("after %q, %d of 8 rounds are left, want %d", rounds, got, want)
		}
	}
}
