package monitor

import (
	"context"

	"lockcost/env/usage"
	"lockcost/results/latency"
	"lockcost/workloads"
)

// CountWork starts counting the work that operations cause, such as round trips, commits and CPU time. It reads
// the counters of the servers and of the session, which must be the only one of this driver that uses them. The
// returned function reads the counters again, and stores the increase per operation in a round. It needs the
// number of drivers, because the servers' counters include the operations of all of them.
func CountWork(ctx context.Context, meter *usage.Meter, session *workloads.Session) (
	end func(ctx context.Context, round *latency.Round, operations int64, drivers int),
) {
	before, first := meter.Read(ctx), session.RoundTrips()
	return func(ctx context.Context, round *latency.Round, operations int64, drivers int) {
		if operations == 0 {
			return
		}
		perOp := func(from, to *int64) *float64 {
			if to == nil {
				return nil
			}
			return new(float64(*to-*from) / float64(operations))
		}
		last := session.RoundTrips()
		work := latency.Work{
			RedisRoundTrips: perOp(first.Redis, last.Redis), LedgerRoundTrips: perOp(first.Ledger, last.Ledger),
			LockRequests: perOp(first.Lock, last.Lock),
		}
		round.CPUNS = map[string]float64{}
		var waits, requests float64
		for counter, n := range meter.Read(ctx).Since(before) {
			n /= float64(operations) * float64(drivers)
			switch counter.Kind {
			case usage.CPU:
				round.CPUNS[counter.Node] = n
			case usage.Commits:
				work.Commits = &n
			case usage.Requests:
				requests += n
				if session.LibraryOnRedis() {
					work.LockRequests = &requests
				}
			case usage.Waits:
				waits += n
				work.ReplicaRoundTrips = &waits
			}
		}
		round.Work = work
	}
}
