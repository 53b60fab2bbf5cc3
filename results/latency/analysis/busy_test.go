package analysis

import (
	"testing"

	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/resultstest"
)

var p99Within10ms = latency.SLO{Span: latency.SpanAcquire, Percentile: results.P99, LimitNS: 10e6}

// busyEntry returns a path with a round for each letter. In those with a capital, others use 70 % of the CPU time.
func busyEntry(letters string) latency.Entry {
	e := resultstest.Entry("setnx-wait")
	for i, letter := range letters {
		var round latency.Round
		busy := func(disturbed float64) {
			round.Noise = latency.Noise{WindowNS: 2e9, CPUs: 2, OtherProcessesRatio: 0.7, DisturbedRatio: disturbed}
			round.Disturbance = latency.OtherProcesses
		}
		switch letter {
		case '.': // fast
			round = resultstest.WithNoise(i, repeat(500, 1e6), nil)
		case 'e': // slow, beside an editor
			round = resultstest.WithNoise(i, repeat(450, 30e6), repeat(50, 35e6))
		case 'w': // nearly every WAIT times out beside an editor, which disturbs the one that does not
			round = resultstest.WithWaitTimeouts(499, i, 99e6)
			round.Noise = latency.Noise{WindowNS: 2e9, CPUs: 2, OtherProcessesRatio: 0.03, DisturbedRatio: 0.002}
			round.Spans[latency.SpanAcquireQuiet] = round.Spans[latency.SpanAcquireFailed]
		case 'S': // even the fastest is slow
			round = resultstest.Round(i, repeat(500, 30e6)...)
			busy(1)
		case 'F': // some time out
			round = resultstest.WithWaitTimeouts(20, i, repeat(480, 30e6)...)
			busy(0.96)
		case 'M': // so many time out that the others are less than three quarters
			round = resultstest.WithWaitTimeouts(200, i, repeat(300, 30e6)...)
			busy(0.6)
		case 'A': // all time out
			round = resultstest.WithWaitTimeouts(500, i)
			busy(0)
			round.OtherProcessesRatio = 0.85
		}
		e.Rounds = append(e.Rounds, round)
	}
	return e
}

func TestBusyMachine_NoMissLimitOrCause(t *testing.T) {
	for rounds, wantMiss := range map[string]bool{
		"SSSSSS": false, "FFFFFF": false, "MMMMMM": false, "AAAAAA": false, "S": false,
		"FFFF......": false, // the machine has calmed down, and the path with it
		"eeeeee":     true, "wwwwww": true, "FFeeeeee": true, "Se": true,
	} {
		t.Run(rounds, func(t *testing.T) {
			run := &latency.Record{Entries: []latency.Entry{busyEntry(rounds)}}
			sweep := resultstest.SweepOf(busyEntry(rounds), p99Within10ms)
			sweep.Plan.Env, sweep.Entries[0].Series = "process", latency.SeriesLock
			sweep.Plan.Networks = []results.Network{{}}
			for _, r := range []*latency.Record{run, sweep} {
				if err := SummarizeRecord(r); err != nil {
					t.Fatal(err)
				}
			}
			step := StepOf(sweep, sweep.Entries[0])
			for _, c := range append(CheckSLOs(run, []latency.SLO{p99Within10ms}), step.SLOCheck) {
				if (c.Outcome == latency.SLOMissed) != wantMiss || (c.Doubt == latency.DoubtNoise) == wantMiss {
					t.Errorf("got %+v; want a miss: %v, and otherwise the noise as the doubt", c, wantMiss)
				}
			}
			if wantMiss {
				return
			}
			if step.Bottleneck != "" && step.Bottleneck != latency.BottleneckNoise {
				t.Errorf("the sweep blames %q", step.Bottleneck)
			}
			if problem := ProblemOf(run.Entries[0], latency.SpanAcquire); problem.IsResult() {
				t.Errorf("the run blames %q", problem.Bottleneck)
			}
		})
	}
}

func TestBusyMachine_FailuresOnTheUsersServersCount(t *testing.T) {
	r := &latency.Record{Entries: []latency.Entry{busyEntry("FFFFFF")}}
	r.Plan.Env = results.ExternalEnv
	for i := range r.Entries[0].Rounds {
		round := &r.Entries[0].Rounds[i]
		round.OtherProcessesRatio, round.DriverPauseRatio, round.Disturbance = 0, 0.3, latency.DriverPause
		round.Errors = map[string]int64{"redis-oom": 20}
	}
	if err := SummarizeRecord(r); err != nil {
		t.Fatal(err)
	}
	if c := CheckSLOs(r, []latency.SLO{p99Within10ms})[0]; c.Outcome != latency.SLOMissed {
		t.Errorf("got %+v, want a miss", c)
	}
	if problem := ProblemOf(r.Entries[0], latency.SpanAcquire); !problem.IsResult() {
		t.Errorf("got %+v, want the failures as a result", problem)
	}
}

func TestBusyMachine_StoredMiss(t *testing.T) {
	for rounds, want := range map[string]latency.SLOOutcome{
		"FFFFFF": latency.SLOInconclusive, "eeeeee": latency.SLOMissed,
	} {
		e := busyEntry(rounds)
		r := &latency.Record{Entries: []latency.Entry{e}, SLOChecks: []latency.SLOCheck{
			{SLO: p99Within10ms, Path: e.Label(), RatePerS: e.RatePerS, Outcome: latency.SLOMissed},
		}}
		if err := SummarizeRecord(r); err != nil || r.SLOChecks[0].Outcome != want {
			t.Errorf("%s: got %+v and %v, want %s", rounds, r.SLOChecks, err, want)
		}
	}
}
