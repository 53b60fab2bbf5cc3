package judge

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"lockcost/bench/safety/history"
)

// The checks in this file return the reason why a trial says nothing about its fault, or "" if they find none.

// otherCause returns a reason if orders were charged twice under load, but not because of the fault. That can
// happen in two ways. The second payment may have begun before the fault. Or a job may have failed at the
// ledger or the provider, which no scenario with load breaks, so that its order was paid again.
func otherCause(e *Evidence) string {
	if !e.Load {
		return ""
	}
	early := map[int64]int64{}   // payments that began before the fault
	failed := map[int64]string{} // the error of a job that had begun to pay
	for _, op := range e.Ops {
		if op.Pay == nil || op.Pay.Skipped || !e.twice(op.Order) {
			continue
		}
		if op.Pay.InvokedNS < e.FaultNS {
			early[op.Order]++
		}
		op.Release = nil // ignore the release, which the fault may have broken
		for kind := range history.Errors([]history.Op{op}) {
			failed[op.Order] = kind
		}
	}
	if n := history.Duplicates(early); n > 0 {
		return fmt.Sprintf("%d orders had a second payment before the fault, as when a job outlasts its lease", n)
	}
	if len(failed) == 0 || slices.ContainsFunc(e.Ops, func(op history.Op) bool {
		return e.twice(op.Order) && failed[op.Order] == ""
	}) {
		return ""
	}
	return fmt.Sprintf("%d orders were paid again because their jobs had failed (%s), "+
		"which points to an overloaded machine and not to the fault",
		len(failed), strings.Join(slices.Compact(slices.Sorted(maps.Values(failed))), ", "))
}

// twice reports whether an order was charged or recorded twice.
func (e *Evidence) twice(order int64) bool { return e.Payments[order] > 1 || e.Charges[order] > 1 }

// undecided returns a reason if the path granted no lock after the fault only because the trial's timeout ended
// the attempts before the lock client had granted or refused them.
func undecided(e *Evidence) string {
	if slices.ContainsFunc(e.Ops, func(op history.Op) bool { return op.Acquire.ReturnedNS > e.FaultNS && op.Refused() }) {
		return ""
	}
	if slices.ContainsFunc(e.Ops, func(op history.Op) bool { return op.CutOff }) {
		return "the client granted no lock, but did not refuse one either: raise --attempt-timeout"
	}
	return ""
}

// maxFailedRatio is the share of steps that may fail without a fault.
const maxFailedRatio = 0.05

// unhealthyStart returns a reason if too many acquisitions failed before the fault.
func unhealthyStart(e *Evidence, ops []history.Op) string {
	if e.FaultNS == NoFault || e.Degraded {
		return ""
	}
	var total, failed int
	for _, op := range ops {
		if op.Acquire.ReturnedNS >= e.FaultNS {
			continue
		}
		total++
		late := e.Counted && op.Acquire.Result == history.Granted && op.Acquire.InvokedNS > e.FaultNS-int64(2*time.Second) &&
			op.Acquire.ReturnedNS-op.Acquire.InvokedNS > int64(maxStep) && op.Pay != nil
		if late || !op.Answered() {
			failed++
		}
	}
	if total == 0 || float64(failed) > maxFailedRatio*float64(total) {
		return fmt.Sprintf("too many acquisitions failed before the fault: %d of %d", failed, total)
	}
	return ""
}

// maxStep is the longest that an acquire or a read may take in a trial that counts anomalies (see
// Evidence.Counted). A slower job is not typical of the user's service, and counts as failed.
const maxStep = 500 * time.Millisecond

// overloaded returns a reason if too many jobs failed at the ledger or the provider. No scenario with load breaks
// those, so the machine must have been overloaded. A job that timed out might otherwise have charged an order twice.
func overloaded(e *Evidence, ops []history.Op) string {
	var total, failed int
	for _, op := range ops {
		if op.Read == nil {
			continue
		}
		total++
		op.Release = nil // ignore the release, which the fault may have broken
		late := e.Counted && op.Read.ReturnedNS-op.Read.InvokedNS > int64(maxStep)
		if late || len(history.Errors([]history.Op{op})) > 0 {
			failed++
		}
	}
	if e.Load && float64(failed) > maxFailedRatio*float64(total) {
		return fmt.Sprintf("too many jobs failed in the ledger or at the provider: %d of %d", failed, total)
	}
	return ""
}

// lostLocksNotRequested returns a reason if locks were lost but the trial gave them no chance to be granted twice,
// so that the path would look safe by accident. To put a lost lock to the test, a second request for it must have
// returned Granted or Held while the holder still relied on it. The result Unreplicated does not count.
func lostLocksNotRequested(e *Evidence, ops []history.Op) string {
	if !e.Load || e.ShortHold {
		return ""
	}
	if e.Lost == nil && e.FirstWriteNS > 0 {
		return "the failover took longer than locks were held, so a lost lock could not be detected"
	}
	released := map[int64]int64{} // releases by holders that did not know of the loss
	for _, op := range ops {
		if op.Release != nil && op.NotifiedNS == 0 && op.Acquire.ReturnedNS <= e.Lost[op.Order] {
			released[op.Order] = op.Release.InvokedNS
		}
	}
	answered := func(result string) bool {
		return slices.ContainsFunc(ops, func(op history.Op) bool {
			at, lost := e.Lost[op.Order]
			end, ended := released[op.Order]
			return lost && op.Acquire.Result == result &&
				op.Acquire.ReturnedNS > at && (!ended || op.Acquire.ReturnedNS < end)
		})
	}
	switch {
	case len(e.Lost) == 0, answered(history.Granted), answered(history.Held) && !e.OnePrimary:
		return ""
	case answered(history.Held):
		return fmt.Sprintf("%d locks were lost, but both clients still asked the old primary for them: "+
			"a client that finds the new one sooner would get them too", len(e.Lost))
	}
	return fmt.Sprintf("%d locks were lost, but no second request for one of them was answered in time: "+
		"raise --hold", len(e.Lost))
}
