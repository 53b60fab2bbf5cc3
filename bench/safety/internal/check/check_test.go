package check

import (
	"reflect"
	"testing"

	"lockcost/bench/safety/history"
	"lockcost/results"
)

// attempt requests the lock of order 1.
func attempt(invoked int64, result string) history.Op {
	return history.Op{Order: 1, Acquire: history.Step{InvokedNS: invoked, ReturnedNS: invoked + 1, Result: result}}
}

func TestTrial_LostLockNeedsSecondRequest(t *testing.T) {
	retry := attempt(250, history.Granted)
	retry.Retry = true
	for name, c := range map[string]struct {
		second     history.Op
		conclusive bool
	}{
		"before the loss": {attempt(160, history.Held), false},
		"unanswered":      {attempt(250, "redis-timeout"), false},
		"only a retry":    {retry, false},
		"answered":        {attempt(250, history.Granted), true},
	} {
		e := NewEvidence(Setup{Locks: true, Load: true})
		e.Lost = map[int64]int64{1: 200}
		e.Ops = []history.Op{attempt(150, history.Granted), c.second}
		if reason := Trial(e).Inconclusive; (reason == "") != c.conclusive {
			t.Errorf("%s: reason = %q, want conclusive %v", name, reason, c.conclusive)
		}
	}
}

func TestTrial_DuplicateCalls(t *testing.T) {
	for name, c := range map[string]struct {
		charge *history.Step
		want   int64
	}{
		"read paid":              {nil, 0},
		"failed the lease check": {&history.Step{Result: history.Lost, Skipped: true}, 0},
		"canceled in flight":     {&history.Step{Result: history.Lost}, 1},
		"rejected by a guard":    {&history.Step{Result: history.Stale}, 1},
	} {
		e := NewEvidence(Setup{})
		e.Ops = []history.Op{{Charge: &history.Step{Result: history.Charged}}, {Charge: c.charge}}
		if got := Trial(e).Events[results.DuplicateCall]; got != c.want {
			t.Errorf("%s: %d duplicate calls, want %d", name, got, c.want)
		}
	}
}

func TestLiveness_Blockers(t *testing.T) {
	retry := func(order int64, acquire, read string, token uint64) history.Op {
		return history.Op{
			Order: order, Retry: true, Token: token,
			Acquire: history.Step{Result: acquire}, Read: &history.Step{Result: read},
		}
	}
	got := Liveness(&Evidence{
		RetryLimit: 1, Blocker: results.BlockedByNoReplica, Charges: map[int64]int64{4: 1},
		Ops: []history.Op{
			{Order: 1, Token: 1000},
			retry(1, history.Granted, history.Stale, 9),
			retry(2, history.Held, "", 0),
			retry(3, history.Held, "", 0),
			retry(3, history.Unreplicated, "", 0),
			retry(4, history.Granted, history.Unpaid, 10),
		},
	})
	want := &results.Liveness{RetryNS: 1, Unpaid: map[results.Blocker]int64{
		results.BlockedByStaleToken: 1, results.BlockedByOrphanedLock: 1, results.BlockedByNoReplica: 1,
	}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("liveness = %+v, want %+v", got, want)
	}
}

func TestLiveness_LateAcknowledgment(t *testing.T) {
	got := Liveness(&Evidence{
		RetryLimit: 1, Blocker: results.BlockedByError,
		Ops: []history.Op{{Retry: true, Acquire: history.Step{Result: history.Unreplicated}}},
	})
	if got.Unpaid[results.BlockedByLateAck] != 1 {
		t.Errorf("unpaid = %v, want one late acknowledgment", got.Unpaid)
	}
}

func TestTrial_OverloadedLedger(t *testing.T) {
	e := NewEvidence(Setup{Load: true})
	e.Ops = []history.Op{{Charge: &history.Step{Result: "ledger-timeout"}}}
	if Trial(e).Inconclusive == "" {
		t.Error("a trial whose charges timed out is conclusive")
	}
}
