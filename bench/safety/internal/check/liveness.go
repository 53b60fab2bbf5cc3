package check

import (
	"slices"

	"lockcost/bench/safety/history"
	"lockcost/results"
)

// withoutCharge returns the orders that were requested but have no charge, sorted.
func withoutCharge(e *Evidence) (orders []int64) {
	for _, op := range e.Ops {
		if e.Charges[op.Order] == 0 {
			orders = append(orders, op.Order)
		}
	}
	slices.Sort(orders)
	return slices.Compact(orders)
}

// ToRetry returns the orders without a charge, except those whose last job succeeded. If the ledger
// has lost such a charge, no client knows it.
func ToRetry(e *Evidence) []int64 {
	acknowledged := map[int64]bool{}
	for _, op := range e.Ops { // the latest holder of an order decides
		if op.Read != nil {
			acknowledged[op.Order] = op.Charge != nil && op.Charge.Result == history.Charged
		}
	}
	return slices.DeleteFunc(withoutCharge(e), func(order int64) bool { return acknowledged[order] })
}

// unrecorded counts the orders without a charge that the customer has paid, and the others.
func unrecorded(e *Evidence) (paid, unpaid int64) {
	for _, order := range withoutCharge(e) {
		if e.Payments[order] > 0 {
			paid++
		} else {
			unpaid++
		}
	}
	return paid, unpaid
}

// Liveness attributes each unpaid order to the cause of its last failed retry.
func Liveness(e *Evidence) *results.Liveness {
	if e.RetryLimit == 0 {
		return nil
	}
	last := map[int64]history.Op{}
	fence := map[int64]uint64{}
	var counter uint64
	for _, op := range e.Ops {
		fence[op.Order] = max(fence[op.Order], op.Token)
		if op.Retry {
			last[op.Order] = op
			counter = max(counter, op.Token)
		}
	}
	l := &results.Liveness{RetryNS: int64(e.RetryLimit), Unpaid: map[results.Blocker]int64{}}
	for order, op := range last {
		switch {
		case e.Charges[order] > 0:
		case op.Acquire.Result == history.Held:
			l.Unpaid[results.BlockedByOrphanedLock]++
		case op.Acquire.Result == history.Unreplicated && e.Blocker == results.BlockedByError:
			l.Unpaid[results.BlockedByLateAck]++
		case op.Acquire.Result != history.Granted:
			l.Unpaid[e.Blocker]++
		case op.Read.Result == history.Claimed:
			l.Unpaid[results.BlockedByClaim]++
		case op.Read.Result == history.Stale && fence[order] > counter:
			l.Unpaid[results.BlockedByStaleToken]++
		default:
			l.Unpaid[results.BlockedByError]++
		}
	}
	if l.Unpaid[results.BlockedByNoReplica] > 0 { // the expiry of an orphaned lock would not help
		l.Unpaid[results.BlockedByNoReplica] += l.Unpaid[results.BlockedByOrphanedLock]
		delete(l.Unpaid, results.BlockedByOrphanedLock)
	}
	return l
}
