package analysis

import (
	"testing"
	"time"

	"lockcost/results"
	"lockcost/results/resultstest"
)

func TestCrashes_PoolsEqualConditions(t *testing.T) {
	record := func(held int64) *results.Failover {
		return &results.Failover{Scenarios: []results.Scenario{resultstest.Crash(time.Second, held, 0)}}
	}
	if got := Crashes(record(10), record(20)); len(got) != 1 || got[0].Trials != 2 || got[0].Held != 15 {
		t.Errorf("got %+v, want one entry with 2 trials and 15 held locks", got)
	}
}
