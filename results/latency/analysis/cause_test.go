package analysis

import (
	"slices"
	"testing"

	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/resultstest"
)

// These are indexes into the entries of resultstest.Sweep.
const plainAt1000, plainAt8000, waitAt1000, waitAt4000 = 0, 2, 4, 6

// holdUp delays the acquires of a round for some milliseconds, at one a millisecond.
func holdUp(round *latency.Round, ms int64) {
	var slow []int64
	for i := range ms {
		slow = append(slow, 1e6*(ms-i))
	}
	all := append(repeat(500-len(slow), 200e3), slow...)
	round.Spans[latency.SpanAcquire] = resultstest.Round(0, all...).Spans[latency.SpanAcquire]
}

// stallRedis adds a stall that the probe has seen to a round of the entries, which has held up only the first of them.
func stallRedis(e []latency.Entry, round int, ms int64, entries ...int) {
	holdUp(&e[entries[0]].Rounds[round], ms)
	for _, i := range entries {
		e[i].Rounds[round].ServerStalls.LengthsNS = []int64{1e6 * ms}
	}
}

// probedSweep returns a sweep of the user's servers, in which the probe has watched each round for two seconds.
func probedSweep(t *testing.T, change func([]latency.Entry)) (r *latency.Record) {
	summarizedSweep(t, func(record *latency.Record) {
		r = record
		r.Plan.Env = results.ExternalEnv
		for i := range r.Entries {
			e := &r.Entries[i]
			e.TakesTurns = e.RatePerS == 1000
			for j := range e.Rounds {
				e.Rounds[j].ServerStalls = latency.ServerStalls{WatchedNS: 2e9, Primaries: 1}
				e.Rounds[j].Driver.PoolSize = 600
			}
		}
		change(r.Entries)
	})
	return r
}

func TestStepOf_WhoseStall(t *testing.T) {
	type result struct {
		outcome latency.SLOOutcome
		cause   latency.Bottleneck
	}
	const missed, stalls = latency.SLOMissed, latency.BottleneckServerStalls
	met, withheld := result{latency.SLOMet, ""}, result{latency.SLOInconclusive, stalls}
	for name, c := range map[string]struct {
		change      func([]latency.Entry)
		plain, wait result
	}{
		"Redis, in one path's turn": {
			func(e []latency.Entry) { stallRedis(e, 0, 300, waitAt1000, plainAt1000) }, withheld, result{missed, stalls},
		},
		"Redis, between the turns": {func(e []latency.Entry) {
			e[plainAt1000].Rounds[0].ServerStalls.LengthsNS = []int64{300e6}
			e[waitAt1000].Rounds[0].ServerStalls.LengthsNS = []int64{300e6}
		}, withheld, withheld},
		"Redis, too rarely to break the SLO": {
			func(e []latency.Entry) { stallRedis(e, 0, 60, waitAt1000, plainAt1000) }, met, result{missed, stalls},
		},
		"Redis, at a higher rate": {func(e []latency.Entry) { stallRedis(e, 0, 300, plainAt8000) }, met, met},
		"the replica": {
			func(e []latency.Entry) { holdUp(&e[waitAt1000].Rounds[0], 90) }, met, result{missed, latency.BottleneckReplica},
		},
		"the replica, beside stalls of Redis within the limit": {func(e []latency.Entry) {
			for round := range e[waitAt1000].Rounds {
				stallRedis(e, round, 4, plainAt1000, waitAt1000)
				holdUp(&e[waitAt1000].Rounds[round], 20)
			}
		}, met, result{missed, latency.BottleneckReplica}},
		"both paths, for no known reason": {func(e []latency.Entry) {
			holdUp(&e[plainAt1000].Rounds[0], 90)
			holdUp(&e[waitAt1000].Rounds[0], 90)
		}, result{missed, latency.BottleneckStalls}, result{missed, latency.BottleneckStalls}},
	} {
		r := probedSweep(t, c.change)
		for i, want := range []result{c.plain, c.wait} {
			ladder := r.Capacity[i].Lock
			if got := (result{ladder[0].Outcome, ladder[0].Bottleneck}); got != want {
				t.Errorf("%s: %s got %q, want %q", name, r.Capacity[i].Name, got, want)
			}
		}
		if step := r.Capacity[0].Lock.At(8000); step.Bottleneck != "" {
			t.Errorf("%s: got %+v, want no limit of the rate", name, step)
		}
		for _, e := range r.Entries[:waitAt4000] {
			step, want := StepOf(r, e), e.Summary[latency.SpanAcquire][results.P99].ValueNS
			if step.ValueNS != want || step.LatencyNS != want {
				t.Errorf("%s: got %+v, want the P99 of its samples, which is %d ns", name, step, want)
			}
		}
	}
}

func TestStepOf_WhatLimitsTheRate(t *testing.T) {
	everyRound := func(change func(e []latency.Entry, round int)) func([]latency.Entry) {
		return func(e []latency.Entry) {
			for round := range e[0].Rounds {
				change(e, round)
			}
		}
	}
	stalls := func(idleNS ...int64) func([]latency.Entry) {
		return everyRound(func(e []latency.Entry, round int) {
			stallRedis(e, round, 80, waitAt4000)
			e[waitAt4000].IdleStalls = latency.ServerStalls{WatchedNS: 5e9, Primaries: 1, LengthsNS: idleNS}
		})
	}
	unreplicated := func(changed bool) func([]latency.Entry) {
		return everyRound(func(e []latency.Entry, round int) {
			e[waitAt4000].Rounds[round] = resultstest.WithWaitTimeouts(400, round, repeat(100, 2e6)...)
			e[waitAt4000].Rounds[round].ReplicaChanged = changed && round == 1
		})
	}
	for name, c := range map[string]struct {
		change func([]latency.Entry)
		cause  latency.Bottleneck
		limit  bool
	}{
		"stalls that stop without the load": {stalls(), latency.BottleneckLock, true},
		"stalls that go on":                 {stalls(80e6), latency.BottleneckServerStalls, false},
		"a replica that falls behind":       {unreplicated(false), latency.BottleneckReplica, true},
		"a replica that restarts":           {unreplicated(true), latency.BottleneckReplica, false},
	} {
		ladder := probedSweep(t, c.change).Capacity[1].Lock
		if step := ladder.At(4000); step.Bottleneck != c.cause || step.Transient == c.limit {
			t.Errorf("%s: got %+v, want %q, and as a limit: %t", name, step, c.cause, c.limit)
		}
	}
}

// The replica is 40 ms away, and Redis stalls too.
func TestStepOf_StallsDoNotHideTheReplica(t *testing.T) {
	for name, c := range map[string]struct {
		rounds int
		idle   latency.ServerStalls
	}{
		"in one round":                       {rounds: 1},
		"and by chance not while it is idle": {1, latency.ServerStalls{WatchedNS: 5e9, Primaries: 1}},
		"in every round":                     {rounds: 6},
	} {
		r := probedSweep(t, func(e []latency.Entry) {
			for i := range e[waitAt1000].Rounds {
				slow := resultstest.Round(i, repeat(500, 41e6)...)
				e[waitAt1000].Rounds[i].Spans[latency.SpanAcquire] = slow.Spans[latency.SpanAcquire]
			}
			for round := range c.rounds {
				stallRedis(e, round, 300, plainAt1000, waitAt1000)
			}
			e[waitAt1000].IdleStalls = c.idle
		})
		plain, wait := r.Capacity[0].Lock[0], r.Capacity[1].Lock[0]
		if plain.Bottleneck != latency.BottleneckServerStalls || wait.Bottleneck != latency.BottleneckReplica ||
			wait.Transient || wait.Outcome != latency.SLOMissed {
			t.Errorf("%s: got %q for the plain lock and %+v for WAIT, want the stalls and the replica",
				name, plain.Bottleneck, wait)
		}
	}
}

// The jobs that a stall has left waiting at the end of a round do not show that the rate is too high.
func TestStepOf_ProbeExcusesAQueue(t *testing.T) {
	for stallNS, want := range map[int64]latency.SLOOutcome{0: latency.SLOMissed, 100e6: latency.SLOInconclusive} {
		r := probedSweep(t, func(e []latency.Entry) {
			for i := range e[plainAt1000].Rounds {
				round := &e[plainAt1000].Rounds[i]
				round.Verdict, round.Reasons = latency.Saturated, []latency.Reason{latency.ReasonBacklog}
				round.Driver.InFlightAtEnd, round.ServerStalls.LengthsNS = 50, []int64{stallNS}
				delete(round.Spans, latency.SpanEffect)
			}
		})
		if got := r.Capacity[0].Lock[0]; got.Outcome != want {
			t.Errorf("with stalls of %d ns: got %+v, want %s", stallNS, got, want)
		}
	}
}

// Unless a round ends with a queue, the probe changes no number, and no verdict except by withholding a pass.
func TestStepOf_ProbeOnlyWithholds(t *testing.T) {
	for _, backend := range []string{results.ExternalEnv, "process"} {
		quiet := probedSweep(t, func([]latency.Entry) {})
		stalled := probedSweep(t, func(entries []latency.Entry) {
			for _, e := range entries {
				for i := range e.Rounds {
					e.Rounds[i].ServerStalls.LengthsNS = []int64{500e6}
				}
			}
		})
		quiet.Plan.Env, stalled.Plan.Env = backend, backend
		for _, path := range quiet.Plan.Sweep.Paths {
			a, b := CapacityOf(quiet, path), CapacityOf(stalled, path)
			agree := func(before, after latency.Step) bool {
				if before.Outcome == latency.SLOMet {
					before.Outcome = latency.SLOInconclusive
				}
				return before.Outcome == after.Outcome && before.ValueNS == after.ValueNS
			}
			if !slices.EqualFunc(a.Lock, b.Lock, agree) || !slices.EqualFunc(a.Lag, b.Lag, agree) {
				t.Errorf("%s on %s servers: got %+v with stalls, and %+v without", path.Name, backend, b, a)
			}
		}
	}
}

// A machine that is short of CPU time keeps each connection busy for longer, so that any pool seems too small.
func TestStepOf_PoolOrMachine(t *testing.T) {
	const waitAt5000 = 7
	tooSmall := func(round *latency.Round) { round.Reasons = append(round.Reasons, latency.ReasonPoolTooSmall) }
	for name, c := range map[string]struct {
		pool    int
		change  func(*latency.Round)
		outcome latency.SLOOutcome
		cause   latency.Bottleneck
	}{
		"a small pool": {2, tooSmall, latency.SLOMissed, latency.BottleneckPool},
		"a pool that is too small at the speed of the lowest step": {
			2, func(*latency.Round) {}, latency.SLOMissed, latency.BottleneckPool,
		},
		"a rate that overloads this machine": {0, func(round *latency.Round) {
			tooSmall(round)
			round.Driver.MinUseNS, round.Driver.MeanUseNS = 16e6, 86e6
		}, latency.SLOInconclusive, latency.BottleneckMachine},
		"CPU steal": {2, func(round *latency.Round) {
			round.Noise = latency.Noise{WindowNS: 250e6, CPUs: 2, StealRatio: 0.25}
			round.Disturbance = latency.Steal
		}, latency.SLOInconclusive, latency.BottleneckNoise},
	} {
		ladder := summarizedSweep(t, func(r *latency.Record) {
			r.Plan.Pool, r.Plan.Sweep.RatesPerS = c.pool, []float64{5000}
			for i := range r.Entries[waitAt5000].Rounds {
				r.Entries[waitAt1000].Rounds[i].Driver.MeanUseNS = 3e6
				round := &r.Entries[waitAt5000].Rounds[i]
				round.Verdict, round.Reasons = latency.Saturated, []latency.Reason{latency.ReasonBacklog}
				round.Driver.InFlightAtEnd = 1000
				for span, slowest := range map[latency.SpanName]int64{latency.SpanAcquire: 200e6, latency.SpanJob: 400e6} {
					samples := append(repeat(100, 2e6), repeat(400, slowest)...)
					round.Spans[span] = resultstest.Round(i, samples...).Spans[latency.SpanAcquire]
				}
				c.change(round)
			}
		})[1].Lock
		if got := ladder.At(5000); got.Outcome != c.outcome || got.Bottleneck != c.cause {
			t.Errorf("%s: got %s because of %q, want %s because of %q", name, got.Outcome, got.Bottleneck, c.outcome, c.cause)
		}
	}
}

// On lockcost's own servers, 8 % of the acquires of some rounds take 40 ms.
func TestStepOf_TailThatOnlyWaitHas(t *testing.T) {
	t.Parallel()
	const waitAt3000 = 5
	for name, c := range map[string]struct {
		entries      []int // those with the tail, of which the first is judged
		rounds       int
		medianNS     int64
		redisStalled bool
		missed       bool
	}{
		"in every round":          {[]int{waitAt1000}, 6, 2e6, false, true},
		"in half of the rounds":   {[]int{waitAt1000}, 3, 2e6, false, true},
		"at the higher rate":      {[]int{waitAt3000}, 6, 3e6, false, true},
		"once":                    {[]int{waitAt1000}, 1, 2e6, false, false},
		"with the plain lock too": {[]int{waitAt1000, plainAt1000}, 6, 2e6, false, false},
		"while Redis stalls":      {[]int{waitAt1000}, 3, 2e6, true, false},
	} {
		for _, shared := range []bool{false, true} {
			r := resultstest.Sweep()
			tail := resultstest.Round(0, append(repeat(460, c.medianNS), repeat(40, 40e6)...)...)
			for _, entry := range c.entries {
				for i := range r.Entries[entry].Rounds {
					round := &r.Entries[entry].Rounds[i]
					round.Driver.PoolSize, round.Driver.BlocksConnection = 600, shared && entry != plainAt1000
					if i < c.rounds {
						round.Spans[latency.SpanAcquire] = tail.Spans[latency.SpanAcquire]
					}
					if i < c.rounds && c.redisStalled {
						round.ServerStalls = latency.ServerStalls{WatchedNS: 2e9, Primaries: 1, LengthsNS: []int64{40e6}}
					}
				}
			}
			got, want := StepOf(r, r.Entries[c.entries[0]]), latency.SLOInconclusive
			if c.missed {
				want = latency.SLOMissed
			}
			ofWait := got.Bottleneck == latency.BottleneckReplica || got.Bottleneck == latency.BottleneckBlocked
			if got.Outcome != want || ofWait != c.missed {
				t.Errorf("%s, shared %t: got %s (%s) because of %q, want %s",
					name, shared, got.Outcome, got.Doubt, got.Bottleneck, want)
			}
		}
	}
}

// The jobs hold a connection for 200 ms, and most of them wait 60 ms for it.
func TestStepOf_QueueAtAPooler(t *testing.T) {
	t.Parallel()
	e := resultstest.Entry("insert-first", slices.Repeat([]int64{200}, 6)...)
	e.Series, e.HeldNS = latency.SeriesJob, 200e6
	spanOf := func(fastest int64) results.Span {
		return resultstest.Round(0, append(repeat(499, fastest+60e6), fastest)...).Spans[latency.SpanJob]
	}
	for _, round := range e.Rounds {
		round.Spans[latency.SpanEffect], round.Spans[latency.SpanJob] = spanOf(1e6), spanOf(202e6)
	}
	for limit, want := range map[int64]latency.Bottleneck{
		230e6: latency.BottleneckLedger,
		100e6: latency.BottleneckLatency, // no database could meet it
	} {
		slo := latency.SLO{Span: latency.SpanJob, Percentile: results.P50, LimitNS: limit}
		if got := StepOf(resultstest.SweepOf(e, slo), e); got.Outcome != latency.SLOMissed || got.Bottleneck != want {
			t.Errorf("%s: got %s because of %q, want a miss because of %q", slo, got.Outcome, got.Bottleneck, want)
		}
	}
}
