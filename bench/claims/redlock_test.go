package claims

import (
	"strings"
	"testing"

	"lockcost/results"
)

// The reason names those faults alone that had a lock granted twice.
func TestJudgeRedlock_Reason(t *testing.T) {
	for want, twice := range map[string][2]int{
		"; three do": {10, 0},
		"; one does where only three had granted":                  {0, 10},
		"; three do, and so does one where only three had granted": {10, 10},
	} {
		j := judgeRedlock(list[redlockLoss]{
			{"setnx", faultRestart, 1, 10, 10, true},
			{"redlock", faultRestart, 3, 10, twice[0], true},
			{"redlock", faultBareQuorum, 1, 10, twice[1], true},
		})
		if j.Verdict != results.Holds || !strings.HasSuffix(j.Reason, want) {
			t.Errorf("%v granted twice: %s, %s", twice, j.Verdict, j.Reason)
		}
	}
}
