package analysis

import (
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"lockcost/results"
	"lockcost/results/latency"
)

func contention(turns []Turn, window, timeout time.Duration) latency.Round {
	round := latency.Round{Spans: map[latency.SpanName]results.Span{}}
	SetContention(&round, turns, 1, window, timeout)
	return round
}

func TestSetContention(t *testing.T) {
	turn := func(key, arrived, waited, ended int64, result TurnResult) Turn {
		const ms = time.Millisecond
		return Turn{key, time.Duration(arrived) * ms, time.Duration(waited) * ms, time.Duration(ended) * ms, 1, result}
	}
	round := contention([]Turn{
		turn(1, -5, -5, 5, TurnDone),    // in the warm-up
		turn(1, 0, 30, 40, TurnDone),    // overtaken by the next; an ideal queue would grant it at 5
		turn(1, 2, 8, 18, TurnDone),     // at 15
		turn(1, 31, 75, 75, TurnGaveUp), // at 31
		turn(1, 95, 95, 105, TurnDone),  // finds the key free, and ends after the window
		turn(0, 50, 50, 57, TurnDone),   // cold
		turn(1, 200, 201, 201, TurnAborted),
	}, 100*time.Millisecond, 50*time.Millisecond)

	want := latency.Contention{
		Keys: 1, WindowNS: 100e6, Jobs: 5, Granted: 3, GaveUp: 1, Waiters: 3, Overtaken: 1, Payments: 5, Completed: 3,
		ServiceNS: 30e6,
	}
	if *round.Contention != want {
		t.Errorf("got %+v, want %+v", *round.Contention, want)
	}
	type summary struct{ count, mean, max, timedOut int64 }
	for name, want := range map[latency.SpanName]summary{
		latency.SpanKeyWait:   {4, (30 + 6 + 50 + 0) * 1e6 / 4, 50e6, 50e6},
		latency.SpanIdealWait: {5, (5 + 13) * 1e6 / 5, 13e6, 0},
		latency.SpanHandOver:  {2, (3 + 12) * 1e6 / 2, 12e6, 0},
		latency.SpanColdJob:   {1, 7e6, 7e6, 0},
	} {
		s := round.Spans[name]
		if got := (summary{s.Count, s.MeanNS, s.MaxNS, s.TimedOutNS}); got != want {
			t.Errorf("%s: got %+v, want %+v", name, got, want)
		}
	}
}

// With Poisson arrivals and a fixed service time S, the mean wait at utilization ρ is ρS / 2(1-ρ).
func TestSetContention_IdealQueueIsMD1(t *testing.T) {
	const service, jobs = 10 * time.Millisecond, 200_000
	for _, utilization := range []float64{0.5, 0.8} {
		random := rand.New(rand.NewPCG(1, 2))
		var turns []Turn
		var at time.Duration
		for range jobs {
			at += time.Duration(random.ExpFloat64() * float64(service) / utilization)
			turns = append(turns, Turn{Key: 1, Arrived: at, Waited: at, Ended: at + service})
		}
		got := float64(contention(turns, at, time.Hour).Spans[latency.SpanIdealWait].MeanNS)
		if want := utilization * float64(service) / (2 * (1 - utilization)); math.Abs(got/want-1) > 0.05 {
			t.Errorf("utilization %v: got a mean wait of %v, want %v", utilization, time.Duration(got), time.Duration(want))
		}
	}
}
