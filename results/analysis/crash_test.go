package analysis

import (
	"testing"
	"time"

	"lockcost/results"
	"lockcost/results/resultstest"
)

func TestEstimateCrash_OnlyWhereChecked(t *testing.T) {
	otherSetup := resultstest.Crash(10*time.Second, 5000, 1000)
	otherSetup.DownAfterNS *= 2
	untimed := resultstest.Crash(10*time.Second, 5000, 1000)
	untimed.Timed = false
	f := &results.Failover{Scenarios: []results.Scenario{
		resultstest.Crash(5*time.Millisecond, 3, 9), // the rule says 2.5 orphans
		resultstest.Crash(100*time.Millisecond, 50, 52),
		resultstest.Crash(3*time.Second, 1500, 990),
		otherSetup, untimed,
	}}
	SummarizeFailover(f)
	for hold, want := range map[time.Duration][2]float64{ // held and orphaned; zero for no estimate
		time.Millisecond:        {},
		5 * time.Millisecond:    {},
		50 * time.Millisecond:   {},
		100 * time.Millisecond:  {200, 200},
		2500 * time.Millisecond: {5000, 4000},
		5 * time.Second:         {},
	} {
		var got [2]float64
		if e := EstimateCrash(Crashes(f), 2000, int64(hold)); e != nil {
			got = [2]float64{e.Held, e.Orphaned}
		}
		if got != want {
			t.Errorf("hold %v: got %v, want %v", hold, got, want)
		}
	}
}

func TestCrashes_PoolsEqualConditions(t *testing.T) {
	record := func(held int64) *results.Failover {
		return &results.Failover{Scenarios: []results.Scenario{resultstest.Crash(time.Second, held, 0)}}
	}
	if got := Crashes(record(10), record(20)); len(got) != 1 || got[0].Trials != 2 || got[0].Held != 15 {
		t.Errorf("got %+v, want one entry with 2 trials and 15 held locks", got)
	}
}
