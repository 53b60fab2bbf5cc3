package check

import (
	"slices"

	"lockcost/bench/safety/history"
	"lockcost/results"
)

// Unpaid returns the orders that were requested but have no charge, sorted.
func Unpaid(ops []history.Op, charges map[int64]int64) (orders []int64) {
	for _, op := range ops {
		if charges[op.Order] == 0 {
			orders = append(orders, op.Order)
		}
	}
	slices.Sort(orders)
	return slices.Compact(orders)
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
		case op.Read.Result == history.Stale && fence[order] > counter:
			l.Unpaid[results.BlockedByStaleToken]++
		default:
			l.Unpaid[results.BlockedByError]++
		}
	}
	return l
}
