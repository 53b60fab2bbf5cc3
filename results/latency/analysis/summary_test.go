package analysis

import (
	"slices"
	"testing"

	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/resultstest"
	"lockcost/results/stats"
)

func summarized(t *testing.T, entries ...latency.Entry) []latency.Entry {
	t.Helper()
	if err := Summarize(entries); err != nil {
		t.Fatal(err)
	}
	return entries
}

func steady(name string, us int64) latency.Entry {
	return resultstest.Entry(name, slices.Repeat([]int64{us}, 10)...)
}

func editSpans(e latency.Entry, span latency.SpanName, edit func(*results.Span)) {
	for _, round := range e.Rounds {
		s := round.Spans[span]
		edit(&s)
		round.Spans[span] = s
	}
}

func TestSummarize_PairsByRound(t *testing.T) {
	fencing := resultstest.Entry("fencing", 165, 266, 364, 465, 566, 664)
	slices.Reverse(fencing.Rounds)
	entries := summarized(t, resultstest.Entry("setnx", 100, 200, 300, 400, 500, 600), fencing)
	if c := entries[1].Cost[latency.SpanJob][results.P50]; c.DiffNS != 65_000 || c.BoundNS() > 68_000 {
		t.Errorf("cost %d ns in %v, want 65 µs within 3 despite the drift", c.DiffNS, c.Interval)
	}
}

func TestSummarize_BaselineIsFirstPath(t *testing.T) {
	ping := steady("ping", 50)
	ping.Control = true
	entries := summarized(t, ping, steady("redisson", 400), steady("setnx", 100))
	if c := entries[2].Cost[latency.SpanJob][results.P50]; c.DiffNS != -300e3 || entries[1].Cost != nil {
		t.Errorf("setnx costs %+v and redisson %v, want -300 µs and nothing", c, entries[1].Cost)
	}
}

func TestSummarize_StallInOneRound(t *testing.T) {
	fencing := steady("fencing", 150)
	fencing.Rounds[3] = resultstest.Round(3,
		append(slices.Repeat([]int64{150e3}, 420), slices.Repeat([]int64{80e6}, 80)...)...)
	e := summarized(t, steady("setnx", 100), fencing)[1]
	if l := e.Summary[latency.SpanAcquire][results.P99]; l.ValueNS != 80e6 || l.TypicalNS != 150e3 {
		t.Errorf("P99 = %+v, want 80 ms, and 150 µs in a typical round", l)
	}
	if l := e.Summary[latency.SpanAcquire][results.P99]; l.LowerBound || !l.Interval.Wide(l.ValueNS) ||
		l.Interval.LowNS > 150e3 {
		t.Errorf("P99 in %v, want an interval that admits a run without the stall", l.Interval)
	}
	costs := e.Cost[latency.SpanAcquire]
	if c := costs[results.P50]; c.DiffNS != 50e3 || !c.Resolved() {
		t.Errorf("cost at P50 = %+v, want the 50 µs of the other rounds", c)
	}
	if in := costs[results.P99].Interval; in.LowNS < 49e3 || in.LowNS > 51e3 || in.HighNS < 79e6 {
		t.Errorf("cost at P99 in %v, want from 50 µs to the length of the stall", in)
	}
}

// A single round has these operations, but the cost at P99 must not be shown as small.
func TestSummarize_SlowOperationsInOneRound(t *testing.T) {
	for name, edit := range map[string]func(*latency.Round){
		"WAIT timed out": func(round *latency.Round) {
			*round = resultstest.WithWaitTimeouts(40, round.Number, repeat(460, 100e3)...)
		},
		"interrupted round": func(round *latency.Round) {
			*round = resultstest.Round(round.Number, slices.Repeat([]int64{100e6}, 500)...)
			round.Interrupted = true
		},
	} {
		other := steady("setnx-wait", 100)
		edit(&other.Rounds[9])
		if c := summarized(t, steady("setnx", 100), other)[1].Cost[latency.SpanAcquire][results.P99]; c.BoundNS() < 99e6 {
			t.Errorf("%s: cost in %v, want an interval that reaches 100 ms", name, c.Interval)
		}
	}
}

func TestSummarize_FasterNeedsNineRoundsOfTen(t *testing.T) {
	for slowRounds, want := range []bool{true, true, false} {
		other := steady("fencing", 50)
		for round := range slowRounds {
			other.Rounds[round] = steady("fencing", 101).Rounds[round]
		}
		if c := summarized(t, steady("setnx", 100), other)[1].Cost[latency.SpanJob][results.P50]; c.Resolved() != want {
			t.Errorf("slower in %d rounds: cost in %v, want it to be resolved: %v", slowRounds, c.Interval, want)
		}
	}
}

// The pause is far too short to affect a P99.
func TestFindStalls_AgainstOwnLatency(t *testing.T) {
	for _, c := range []struct {
		medianUS, pauseMS int64
		server            bool
	}{{100, 70, true}, {100, 5, false}, {2000, 5, false}, {50_000, 70, false}} {
		e := steady("setnx", c.medianUS)
		e.Rounds[3] = resultstest.Round(3, append(slices.Repeat([]int64{c.medianUS * 1e3}, 499), c.pauseMS*1e6)...)
		s := FindStalls(summarized(t, e), latency.SpanAcquire)
		if (s.LongestNS > 0) != c.server {
			t.Errorf("%+v: got a stall of %d ns", c, s.LongestNS)
		}
	}
}

func TestFindStalls_DelayedACK(t *testing.T) {
	for _, c := range []struct {
		nagle   bool
		pauseMS int64
		stalled bool
	}{{false, 44, true}, {true, 44, false}, {true, 100, true}} {
		e := steady("setnx-wait", 2000)
		e.ReplicaNagle = c.nagle
		e.Rounds[3] = resultstest.Round(3, append(slices.Repeat([]int64{2e6}, 499), c.pauseMS*1e6)...)
		s := FindStalls(summarized(t, e), latency.SpanAcquire)
		if (s.LongestNS > 0) != c.stalled {
			t.Errorf("%+v: got a stall of %d ns", c, s.LongestNS)
		}
	}
}

func TestSummarize_EqualConditionsOnly(t *testing.T) {
	for name, change := range map[string]func(*latency.Entry){
		"replica": func(e *latency.Entry) { e.ReplicaRTTNS = 1e6 },
		"ledger":  func(e *latency.Entry) { e.LedgerRTTNS = 1e6 },
		"rate":    func(e *latency.Entry) { e.RatePerS = 500 },
		"effect":  func(e *latency.Entry) { e.Effect = latency.EffectNone },
	} {
		other := steady("fencing", 150)
		change(&other)
		if cost := summarized(t, steady("setnx", 100), other)[1].Cost; cost != nil {
			t.Errorf("another %s: cost = %v, want none", name, cost)
		}
	}
}

func TestSummarize_InvalidRun(t *testing.T) {
	fencing := resultstest.Entry("fencing", 110, 110, 110, 110, 110, 9000)
	fencing.Rounds[5].Verdict = latency.Invalid
	e := summarized(t, steady("setnx", 100), fencing)[1]
	if l := e.Summary[latency.SpanAcquire][results.P99]; l.ValueNS != 110e3 || CountOutcomes(&e).Excluded != 500 {
		t.Errorf("P99 = %+v with %+v, want the invalid run excluded", l, CountOutcomes(&e))
	}
	if c := e.Cost[latency.SpanAcquire][results.P99]; c.Rounds != 5 || c.Interval != nil {
		t.Errorf("cost = %+v, want 5 rounds and no interval", c)
	}
}

func TestSummarize_LowerBounds(t *testing.T) {
	timedOut, behind := steady("fencing", 1e6), steady("idempotent", 900)
	editSpans(timedOut, latency.SpanJob, func(s *results.Span) { s.TimedOutNS = 1e9 })
	for i := range behind.Rounds {
		behind.Rounds[i].Verdict, behind.Rounds[i].AcquireVerdict = latency.Saturated, latency.Valid
	}
	for _, e := range summarized(t, steady("setnx", 100), timedOut, behind)[1:] {
		if !e.Summary[latency.SpanJob][results.P50].LowerBound || len(e.Cost[latency.SpanJob]) > 0 {
			t.Errorf("%s: the job must be a lower bound without a cost", e.Path)
		}
		if e.Summary[latency.SpanAcquire][results.P50].LowerBound {
			t.Errorf("%s: the acquire is a lower bound, but only the ledger was slow", e.Path)
		}
	}
}

// The interquartile mean of ten rounds ignores two on each side.
func TestSummarize_RoundsThatTimedOut(t *testing.T) {
	for timedOut, wantCost := range []bool{true, true, true, false, false} {
		fencing := steady("fencing", 150)
		for number := range timedOut {
			round := resultstest.Round(number, slices.Repeat([]int64{1e9}, 500)...)
			round.Verdict, round.AcquireVerdict = latency.Saturated, latency.Valid
			round.Errors = map[string]int64{"ledger-timeout": 500}
			round.TimedOut, round.FailedAfterAcquire, round.TimedOutAfterAcquire = 500, 500, 500
			fencing.Rounds[number] = round
		}
		e := summarized(t, steady("setnx", 100), fencing)[1]
		cost, ok := e.Cost[latency.SpanJob][results.P50]
		problem := ProblemOf(e, latency.SpanJob)
		if ok != wantCost || ok && cost.DiffNS != 50e3 || (problem == nil) != wantCost {
			t.Errorf("%d rounds timed out: cost %+v, problem %v; want a cost of 50 µs and no problem: %v",
				timedOut, cost, problem, wantCost)
		}
		if problem := ProblemOf(e, latency.SpanAcquire); problem != nil {
			t.Errorf("%d rounds timed out: the acquire has the problem %v, want none", timedOut, problem)
		}
	}
}

func TestSummarize_DriverStallsWidenInterval(t *testing.T) {
	fencing := steady("fencing", 150)
	editSpans(fencing, latency.SpanAcquire, func(s *results.Span) {
		s.AdjustedHistogram = resultstest.Round(0, slices.Repeat([]int64{90e3}, 500)...).Spans[latency.SpanAcquire].Histogram
	})
	costs := summarized(t, steady("setnx", 100), fencing)[1].Cost[latency.SpanAcquire]
	in := costs[results.P99].Interval
	if stats.Nearest(float64(in.LowNS)/1e3) != -10 || stats.Nearest(float64(in.HighNS)/1e3) != 50 ||
		!costs[results.P50].Resolved() {
		t.Errorf("P99 cost in %v ns, want -10 to 50 µs and a resolved P50", in)
	}
}

func TestSummarize_CorruptHistogram(t *testing.T) {
	e := steady("setnx", 100)
	editSpans(e, latency.SpanJob, func(s *results.Span) { s.Histogram = s.Histogram[:16] })
	if err := Summarize([]latency.Entry{e}); err == nil {
		t.Error("got no error")
	}
}

func TestProblem_ErrorRatio(t *testing.T) {
	for errors, want := range map[int64]bool{50: false, 51: true} {
		e := steady("setnx", 100)
		e.Rounds[0].Errors = map[string]int64{"redis-oom": errors}
		if got := ProblemOf(summarized(t, e)[0], latency.SpanAcquire).IsResult(); got != want {
			t.Errorf("%d errors in 5000 operations: overloaded = %v, want %v", errors, got, want)
		}
	}
}

func TestSummarize_InterruptedRound(t *testing.T) {
	fencing := resultstest.Entry("fencing", 150, 9000)
	fencing.Rounds[1].Interrupted = true
	fencing.Rounds[1].Errors = map[string]int64{"redis-oom": 272}
	e := summarized(t, steady("setnx", 100), fencing)[1]
	if e.Summary[latency.SpanJob][results.P99].ValueNS != 9e6 || CountOutcomes(&e).Errors != 272 {
		t.Error("the latencies or errors of the interrupted round are missing")
	}
	if c := e.Cost[latency.SpanJob][results.P50]; c.Rounds != 1 {
		t.Errorf("cost = %+v, want only the complete round", c)
	}
}

func TestWorkOf_InvalidSoloRun(t *testing.T) {
	solo := latency.Round{
		Judgment: latency.Judgment{Verdict: latency.Invalid},
		Counts:   latency.Counts{Offered: 900, Granted: 900},
		Usage:    latency.Usage{Work: latency.Work{LedgerRoundTrips: new(6.0)}},
	}
	if got := WorkOf(latency.Entry{Solo: &solo}).LedgerRoundTrips; got == nil || *got != 6 {
		t.Errorf("ledger round trips = %v, want 6", got)
	}
}

func TestSummarize_NoCostBelowTheResolution(t *testing.T) {
	c := summarized(t, steady("setnx", 100), steady("idempotent", 103))[1].Cost[latency.SpanAcquire][results.P99]
	if c.Resolved() || c.BoundNS() != latency.ResolutionNS {
		t.Errorf("cost %+v with the bound %d ns, want only a bound of 10 µs", c, c.BoundNS())
	}
}
