package claims

import (
	"slices"
	"strings"
	"testing"

	"lockcost/bench/internal/history"
	"lockcost/results"
)

// Timeouts occur on any busy machine, so they are counted apart from connection errors.
func TestReconnect_ErrorsAfterRecovery(t *testing.T) {
	const crash = 100
	var ops []history.Op
	for i, result := range []string{
		history.Granted, connectionError, "redis-timeout", history.Granted, "redis-timeout", "pool-timeout", connectionError,
		history.Held,
	} {
		at := int64(90 + 20*i)
		ops = append(ops, history.Op{Acquire: history.Step{InvokedNS: at, ReturnedNS: at + 1, Result: result}})
	}
	// The primary answers once more while it is being killed.
	dying := history.Op{Acquire: history.Step{InvokedNS: crash + 1, ReturnedNS: crash + 2, Result: history.Granted}}
	ops = slices.Insert(ops, 1, dying)
	m := failoverErrors{Kinds: map[string]int64{}}
	m.add(ops, crash)
	if m.Failed != 2 || m.Later != 1 || m.LaterOther != 2 || m.Recovered != 1 {
		t.Errorf("got %+v, want Failed 2, Later 1, LaterOther 2, Recovered 1", m)
	}
	m = failoverErrors{trialCount: conclusive(4), Clients: 1, Pool: 2, Failed: 2, LaterOther: 2, Recovered: 1}
	if j := judgeErrors(m); j.Verdict != results.Holds || !strings.Contains(j.Reason, "2 later acquires failed") {
		t.Errorf("got %s (%s), want holds with a note on the later errors", j.Verdict, j.Reason)
	}
}
