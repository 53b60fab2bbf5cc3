package failover

import (
	"strings"
	"testing"

	"lockcost/bench/safety/history"
	"lockcost/env/envtest"
	"lockcost/env/process"
	"lockcost/env/process/processtest"
)

// WAITAOF takes up to a second on an idle replica. Both clients must still get all their
// locks.
func TestHolder_WaitAOF(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	for _, v := range processtest.Versions() {
		if v == processtest.Installed {
			continue // it may lack WAITAOF
		}
		common := newSharedWith(t, process.Provider{RedisServer: v.Program(t)})
		for _, scenario := range []string{"paused-holder:before-read", "holder-cut-off"} {
			o, err := runCell(t, trialSpec{scenario, "waitaof"}.cell(t), common)
			if err != nil {
				t.Fatal(err)
			}
			if o.trial.Granted+o.trial.Held < 2*holderOrders || o.trial.Unreplicated > 0 {
				t.Errorf("%s, %s: got %d grants and %d unreplicated locks, want an answer for all %d orders per client",
					v.Name, scenario, o.trial.Granted, o.trial.Unreplicated, holderOrders)
			}
		}
	}
}

func TestHolder_NoLocks(t *testing.T) {
	ended := func(result string) history.Op { return history.Op{Acquire: history.Step{Result: result}} }
	err := noLocksError([]history.Op{ended(history.Unreplicated), ended("redis-timeout"), ended(history.Unreplicated)})
	if want := "1 redis-timeout, 2 unreplicated"; !strings.HasSuffix(err.Error(), want) {
		t.Errorf("got %q, want the suffix %q", err, want)
	}
}
