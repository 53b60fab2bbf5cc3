package claims

import (
	"strings"
	"testing"

	"lockcost/results"
)

// The reason names only the faults that caused a double grant.
func TestJudgeRedlock_Reason(t *testing.T) {
	for want, twice := range map[string][2]int{
		"; losing three does":                                      {10, 0},
		"; losing one of a bare quorum does":                       {0, 10},
		"; losing three does, as does losing one of a bare quorum": {10, 10},
	} {
		j := judgeRedlock(list[redlockLoss]{
			{"setnx", faultRestart, 1, 10, 10, true},
			{"redlock", faultRestart, 3, 10, twice[0], true},
			{"redlock", faultBareQuorum, 1, 10, twice[1], true},
		})
		if j.Verdict != results.Holds || !strings.HasSuffix(j.Reason, want) {
			t.Errorf("got %+v, want holds with suffix %q", j, want)
		}
	}
}
