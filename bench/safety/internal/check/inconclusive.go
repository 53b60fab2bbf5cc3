package check

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"lockcost/bench/safety/history"
)

// The functions in this file return why a trial says nothing about its fault, or "".

// otherCause returns why orders were charged twice under load, if the fault was not the cause. No such
// scenario breaks the ledger or the provider, but a retry pays again if the first job failed there.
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

// undecided returns a reason if a path granted nothing only because the trial did not wait for it.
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

// maxStep is the duration beyond which an acquire or a read is so slow that the job no longer
// represents the service.
const maxStep = 500 * time.Millisecond

// overloaded returns a reason if too many jobs failed under load, where no scenario breaks the
// ledger or the provider. A job that timed out may have been the duplicate.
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

// unexposedLoss returns a reason if a lost lock could not have led to a double grant, so
// that the path would look safe by accident. A second request for a lost lock must have
// returned Granted or Held while the holder still relied on it. Unreplicated says nothing about the lock.
func unexposedLoss(e *Evidence, ops []history.Op) string {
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
