package analysis

import (
	"testing"

	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/resultstest"
)

// stall holds up the acquires of a path's first round for some milliseconds, at one a millisecond. If the probe was
// held up too, it is a stall of the server.
func stall(e *latency.Entry, ms int64, ofServer bool) {
	var slow []int64
	for i := range ms {
		slow = append(slow, 1e6*(ms-i))
	}
	round := &e.Rounds[0]
	all := append(repeat(500-len(slow), 200e3), slow...)
	round.Spans[latency.SpanAcquire] = resultstest.Round(0, all...).Spans[latency.SpanAcquire]
	if ofServer {
		round.Spans[latency.SpanAcquireStalled] = resultstest.Round(0, slow...).Spans[latency.SpanAcquire]
		round.ServerStalls.LengthsNS = []int64{1e6 * ms}
	}
}

func TestCapacity_WhoseStall(t *testing.T) {
	const plain, wait, higherRate = 0, 4, 2 // entries
	const met, open, missed = latency.SLOMet, latency.SLOInconclusive, latency.SLOMissed
	for name, c := range map[string]struct {
		change func([]latency.Entry)
		want   [2]latency.SLOOutcome
		cause  latency.Bottleneck
	}{
		"Redis, in one path's turn": {func(e []latency.Entry) { stall(&e[plain], 300, true) },
			[2]latency.SLOOutcome{missed, missed}, latency.BottleneckServerStalls},
		"Redis, between the turns": {func(e []latency.Entry) { e[plain].Rounds[0].ServerStalls.LengthsNS = []int64{300e6} },
			[2]latency.SLOOutcome{missed, missed}, latency.BottleneckServerStalls},
		"Redis, too briefly to decide": {func(e []latency.Entry) { stall(&e[plain], 45, true) },
			[2]latency.SLOOutcome{open, open}, ""},
		"the replica": {func(e []latency.Entry) {
			stall(&e[wait], 90, false)
			e[wait].Durability = &latency.Durability{Memory: 2}
		}, [2]latency.SLOOutcome{met, missed}, latency.BottleneckReplica},
		"one path, for no known reason": {func(e []latency.Entry) { stall(&e[wait], 90, false) },
			[2]latency.SLOOutcome{met, missed}, latency.BottleneckStalls},
		"Redis, at a higher rate": {func(e []latency.Entry) { stall(&e[higherRate], 300, true) },
			[2]latency.SLOOutcome{met, met}, ""},
	} {
		capacity := summarizedSweep(t, func(r *latency.Record) {
			r.Plan.Env, r.Plan.Pool = results.ExternalEnv, 0
			for i := range r.Entries {
				e := &r.Entries[i]
				e.TakesTurns = e.RatePerS == 1000
				for j := range e.Rounds {
					e.Rounds[j].ServerStalls = latency.ServerStalls{WatchedNS: 1e9, Primaries: 1}
				}
			}
			c.change(r.Entries)
		})
		a, b := capacity[0].Lock.At(1000), capacity[1].Lock.At(1000)
		if got := [2]latency.SLOOutcome{a.Outcome, b.Outcome}; got != c.want || b.Bottleneck != c.cause {
			t.Errorf("%s: got %q because of %q, want %q because of %q", name, got, b.Bottleneck, c.want, c.cause)
		}
		for _, step := range []latency.Step{a, b, capacity[0].Lock.At(8000)} {
			if step.Bottleneck != "" && !step.Passing {
				t.Errorf("%s: got %+v, want no limit of the rate", name, step)
			}
		}
	}
}

func TestStepOf_StallsThatComeWithTheLoad(t *testing.T) {
	for idleNS, want := range map[int64]latency.Bottleneck{
		1e6: latency.BottleneckLock, 80e6: latency.BottleneckServerStalls,
	} {
		step := summarizedSweep(t, func(r *latency.Record) {
			r.Plan.Env = results.ExternalEnv
			e := &r.Entries[2]
			e.IdleStalls = latency.ServerStalls{WatchedNS: 5e9, Primaries: 1, LengthsNS: []int64{idleNS}}
			for i := range e.Rounds {
				e.Rounds[i].ServerStalls = latency.ServerStalls{WatchedNS: 5e8, Primaries: 1, LengthsNS: []int64{80e6}}
				e.Rounds[i].Driver.PoolSize = 600
			}
		})[0].Lock.At(8000)
		if step.Bottleneck != want || step.Passing != (want == latency.BottleneckServerStalls) {
			t.Errorf("with a stall of %d ns without load: got %+v, want %q", idleNS, step, want)
		}
	}
}
