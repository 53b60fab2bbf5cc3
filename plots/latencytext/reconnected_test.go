package latencytext

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/results/resultstest"
)

// withSecondState returns resultstest.Sweep with a step of WAIT after a reconnection for each rate. A twentieth of its
// acquires take the given time, and each keeps a connection busy for useNS.
func withSecondState(t *testing.T, rounds int, useNS int64, tailNS map[float64]int64) Sweep {
	t.Helper()
	r := resultstest.Sweep()
	for rate, ns := range tailNS {
		e := latency.Entry{Path: "setnx-wait", Series: latency.SeriesNagle}
		e.RatePerS, e.Network, e.ReplicaNagle = rate, r.Plan.Networks[0], true
		for number := range rounds {
			round := resultstest.Round(number, slices.Repeat(append(slices.Repeat([]int64{2e6}, 19), ns), 30)...)
			round.Driver.PoolSize, round.Driver.MeanUseNS = 12, useNS
			e.Rounds = append(e.Rounds, round)
		}
		r.Entries = append(r.Entries, e)
	}
	if err := analysis.SummarizeRecord(r); err != nil {
		t.Fatal(err)
	}
	return Sweep{Record: r}
}

func TestSweep_JudgesBothStates(t *testing.T) {
	for _, test := range []struct {
		tailNS  map[float64]int64
		rounds  int
		outcome latency.SLOOutcome
		row     string
	}{
		{map[float64]int64{1000: 3.95e6, 3000: 4.45e6}, 6, latency.SLOMet, "4.0 ms met 4.5 ms met"},
		{map[float64]int64{1000: 41.5e6, 3000: 4.45e6}, 6, latency.SLOMissed, // a lower rate can be worse
			"42 ms missed (reconnected) 4.5 ms met less than 1,000/s"},
		{map[float64]int64{1000: 3.95e6, 3000: 4.45e6}, 2, latency.SLOInconclusive, "4.0 ms inconclusive"},
	} {
		s := withSecondState(t, test.rounds, 0, test.tailNS)
		table, missed := s.Verdicts()[0], test.outcome == latency.SLOMissed
		if got := fmt.Sprint(table.Rows[2]); !strings.Contains(got, test.row) {
			t.Errorf("got the row %s, want %q", got, test.row)
		}
		if got := table.Lead[0]; strings.Contains(got, AfterReconnection+". On Redis 8.12") != missed {
			t.Errorf("got the answer %q for an SLO that is %s", got, test.outcome)
		}
		if got := fmt.Sprint(s.Misses()); strings.Contains(got, "at 1,000/s "+AfterReconnection) != missed {
			t.Errorf("got the misses %s for an SLO that is %s", got, test.outcome)
		}
		if !slices.ContainsFunc(s.SLOChecks, func(c latency.SLOCheck) bool {
			return c.Path == "setnx-wait" && c.Reconnected && c.Outcome == test.outcome
		}) {
			t.Errorf("got the checks %+v, want one that is %s after a reconnection", s.SLOChecks, test.outcome)
		}
	}
}

func TestSweep_ProvisionsForTheSecondState(t *testing.T) {
	tails := map[float64]int64{1000: 4e6, 3000: 4e6}
	fast, slow := withSecondState(t, 6, 1e6, tails).Capacity[1], withSecondState(t, 6, 8e6, tails).Capacity[1]
	if slow.LockPool.Busy != 4 || slow.LockPool.Size <= fast.LockPool.Size { // 500/s on each instance × 8 ms
		t.Errorf("got %+v, want 4 busy connections and a larger pool than %+v", slow.LockPool, fast.LockPool)
	}
}

// Valkey has only the slow state, so no step in the fast one shows whose the delay is.
func TestSweep_OnlySlowStateMissesAtEveryRate(t *testing.T) {
	r := withSecondState(t, 6, 0, map[float64]int64{1000: 41.5e6, 3000: 41.5e6}).Record
	r.Plan.Networks[0].ReplicaNagle, r.Plan.Sweep.Paths = true, r.Plan.Sweep.Paths[1:2]
	r.Entries = slices.DeleteFunc(r.Entries, func(e latency.Entry) bool { return e.Series != latency.SeriesNagle })
	eachPath(r, func(e *latency.Entry) { e.Series = latency.SeriesLock })
	if err := analysis.SummarizeRecord(r); err != nil {
		t.Fatal(err)
	}
	for _, step := range r.Capacity[0].Lock {
		if step.Outcome != latency.SLOMissed || step.Bottleneck != latency.BottleneckReplica {
			t.Errorf("at %v/s: got %s because of %q, want a miss because of the replica",
				step.RatePerS, step.Outcome, step.Bottleneck)
		}
	}
}

func TestSweep_SharedConnectionWithOnlySlowStateNeedsAPool(t *testing.T) {
	s := withSecondState(t, 6, 0, map[float64]int64{1000: 41.5e6})
	s.Plan.Networks[0].ReplicaNagle, s.Capacity[1].Shared, s.Capacity[1].Lock[0].Reconnected = true, true, false
	if got := s.poolAdvice(); !strings.Contains(got, "needs a pool of its own") {
		t.Errorf("got %q, want the advice to give WAIT a pool", got)
	}
}

func TestSweep_PassesNoWaitWithoutTheSlowState(t *testing.T) {
	r := resultstest.Sweep()
	r.Plan.LacksSlowState = true
	if err := analysis.SummarizeRecord(r); err != nil {
		t.Fatal(err)
	}
	for _, c := range r.SLOChecks {
		if c.Path == "setnx-wait" && c.Outcome == latency.SLOMet {
			t.Errorf("got %+v, want no pass", c)
		}
	}
	if got := fmt.Sprint(Sweep{Record: r}.Doubts()); !strings.Contains(got, "It is met with a fast replica") {
		t.Errorf("got the doubts %s, want the missing state", got)
	}
}
