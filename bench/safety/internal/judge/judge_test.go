package judge

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"lockcost/bench/safety/history"
	"lockcost/results/safety"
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
		"before the loss":    {attempt(160, history.Held), false},
		"unanswered":         {attempt(250, "redis-timeout"), false},
		"by the old primary": {attempt(250, history.Held), false},
		"only a retry":       {retry, false},
		"after the release":  {attempt(350, history.Granted), false},
		"answered":           {attempt(250, history.Granted), true},
	} {
		e := &Evidence{FaultNS: NoFault, Locks: true, Load: true, OnePrimary: true}
		e.Lost = map[int64]int64{1: 200}
		e.Ops = []history.Op{attempt(150, history.Granted), c.second}
		e.Ops[0].Release = &history.Step{InvokedNS: 300, Result: history.Lost}
		if reason := Trial(e).Inconclusive; (reason == "") != c.conclusive {
			t.Errorf("%s: reason = %q, want conclusive %v", name, reason, c.conclusive)
		}
	}
}

func TestTrial_Harms(t *testing.T) {
	e := &Evidence{RetryLimit: 1}
	for order := range int64(6) {
		e.Ops = append(e.Ops, history.Op{Order: order})
	}
	e.Payments = map[int64]int64{0: 1, 1: 2, 2: 3, 3: 1, 4: 1}
	e.Charges = map[int64]int64{0: 1, 1: 1, 2: 2}
	got := Trial(e).Events
	for harm, want := range map[safety.Event]int64{
		safety.ChargedTwice: 2, safety.RecordedTwice: 1, safety.PaidNotRecorded: 2, safety.Stuck: 1,
	} {
		if got[harm] != want {
			t.Errorf("%s = %d, want %d", harm, got[harm], want)
		}
	}
}

// Nobody retries an order whose charge the ledger has acknowledged and then lost.
func TestToRetry_LostCharge(t *testing.T) {
	read, charged := &history.Step{Result: history.Unpaid}, &history.Step{Result: history.Charged}
	e := &Evidence{Charges: map[int64]int64{1: 1}, Ops: []history.Op{
		{Order: 1}, {Order: 2},
		{Order: 3, Read: read, Charge: charged}, {Order: 3},
		{Order: 4, Read: read, Charge: charged}, {Order: 4, Read: read},
	}}
	if got, want := ToRetry(e), []int64{2, 4}; !slices.Equal(got, want) {
		t.Errorf("got orders %v, want %v", got, want)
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
		RetryLimit: 1, Charges: map[int64]int64{4: 1},
		Ops: []history.Op{
			{Order: 1, Token: 1000},
			retry(1, history.Granted, history.Stale, 9),
			retry(2, history.Held, "", 0),
			retry(3, history.Held, "", 0),
			retry(3, history.Unreplicated, "", 0),
			retry(4, history.Granted, history.Unpaid, 10),
			retry(5, history.Granted, history.Claimed, 0),
		},
	})
	want := &safety.Liveness{RetryNS: 1, Unpaid: map[safety.Blocker]int64{
		safety.BlockedByStaleToken: 1, safety.BlockedByOrphanedLock: 1, safety.BlockedByLateAck: 1,
		safety.BlockedByClaim: 1,
	}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("liveness = %+v, want %+v", got, want)
	}
}

func TestTrial_NoReplicaIsNotStuck(t *testing.T) {
	e := &Evidence{RetryLimit: 1, NoReplica: true}
	e.Ops = []history.Op{
		{Order: 1, Retry: true, Acquire: history.Step{Result: history.Unreplicated}},
		{Order: 2, Retry: true, Acquire: history.Step{Result: history.Held}},
	}
	got := Trial(e)
	if !got.NoGrants || got.Events[safety.Stuck] != 0 || got.Liveness.Unpaid[safety.BlockedByNoReplica] != 2 {
		t.Errorf("got %+v with %+v, want no grants and two orders that wait for a replica", got, got.Liveness)
	}
}

func TestTrial_Overloaded(t *testing.T) {
	read := &history.Step{Result: history.Unpaid}
	for name, op := range map[string]history.Op{
		"charges":  {Read: read, Charge: &history.Step{Result: "ledger-timeout"}},
		"payments": {Read: read, Pay: &history.Step{Result: "provider-timeout"}},
	} {
		e := &Evidence{FaultNS: NoFault, Load: true}
		op.Acquire.Result = history.Granted
		e.Ops = []history.Op{op}
		if Trial(e).Inconclusive == "" {
			t.Errorf("a trial whose %s timed out is conclusive", name)
		}
	}
}

func TestTrial_CauseOfDoubleCharge(t *testing.T) {
	job := func(order, at int64, charge string) history.Op {
		op := attempt(at, history.Granted)
		op.Order, op.Read = order, &history.Step{Result: history.Unpaid}
		op.Pay, op.Charge = &history.Step{InvokedNS: at, Result: history.Paid}, &history.Step{Result: charge}
		return op
	}
	timedOut := []history.Op{job(1, 50, "ledger-timeout"), job(1, 150, history.Charged)}
	lost := []history.Op{job(2, 50, history.Charged), job(2, 150, history.Charged)}
	for name, c := range map[string]struct {
		ops    []history.Op
		reason string
	}{
		"the ledger":       {timedOut, "ledger-timeout"},
		"the fault":        {lost, ""},
		"both":             {slices.Concat(timedOut, lost), ""},
		"before the fault": {[]history.Op{job(1, 40, history.Charged), job(1, 50, history.Charged)}, "before the fault"},
	} {
		e := &Evidence{FaultNS: 100, Load: true, Ops: c.ops, Payments: map[int64]int64{}}
		for _, op := range c.ops {
			e.Payments[op.Order]++
		}
		if got := Trial(e).Inconclusive; !strings.Contains(got, c.reason) || c.reason == "" && got != "" {
			t.Errorf("%s: inconclusive %q, want %q", name, got, c.reason)
		}
	}
}

func TestTrial_NoGrantsNeedsRefusal(t *testing.T) {
	for _, cutOff := range []bool{false, true} {
		e := &Evidence{FaultNS: 100, EndNS: 1000, Hold: 200, Locks: true, Load: true}
		e.Ops = []history.Op{attempt(50, history.Granted), attempt(150, "timeout")}
		e.Ops[1].CutOff = cutOff
		if got := Trial(e); !got.NoGrants || (got.Inconclusive != "") != cutOff {
			t.Errorf("cut off %v: no grants %v, inconclusive %q", cutOff, got.NoGrants, got.Inconclusive)
		}
	}
}
