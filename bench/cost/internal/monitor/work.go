package monitor

import (
	"context"
	"time"

	"lockcost/env"
	"lockcost/env/placement"
	"lockcost/env/usage"
	"lockcost/results/latency"
	"lockcost/workloads"
)

// Operations says among how many operations the work of a schedule is divided.
type Operations struct {
	All, Whole int64 // of this driver; only the whole jobs use the ledger
	Drivers    int   // the servers' counters include the operations of all of them
}

// CountWork starts counting the work that operations cause, such as round trips, commits and CPU time. It reads
// the counters of the servers and of the session, which must be the only one of this driver that uses them. The
// returned function reads the counters again, and stores the increase per operation in a round.
func CountWork(ctx context.Context, meter *usage.Meter, session *workloads.Session) (
	end func(context.Context, *latency.Round, Operations),
) {
	before, first := meter.Read(ctx), session.RoundTrips()
	return func(ctx context.Context, round *latency.Round, ops Operations) {
		if ops.Whole == 0 {
			return
		}
		per := func(operations int64, from, to *int64) *float64 {
			if to == nil {
				return nil
			}
			return new(float64(*to-*from) / float64(operations))
		}
		last := session.RoundTrips()
		work := latency.Work{
			RedisRoundTrips: per(ops.All, first.Redis, last.Redis), LockRequests: per(ops.All, first.Lock, last.Lock),
			LedgerRoundTrips: per(ops.Whole, first.Ledger, last.Ledger),
		}
		round.CPUNS = map[string]float64{}
		var waits, requests float64
		for counter, n := range meter.Read(ctx).Since(before) {
			n /= float64(ops.All) * float64(ops.Drivers)
			switch counter.Kind {
			case usage.CPU:
				round.CPUNS[counter.Node] = n
			case usage.Commits:
				work.Commits = new(n * (float64(ops.All) / float64(ops.Whole)))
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

// WatchCPUs starts adding up the CPU time of the servers. The returned function divides it by what they may use during
// a load of some length. That is 0 unless lockcost has started the servers, and can read their CPU time.
func WatchCPUs(stack *env.Stack) (busy func(time.Duration) float64) {
	if !stack.Owned {
		return func(time.Duration) float64 { return 0 }
	}
	quota := usage.ReadQuota(placement.Current().CPUs())
	servers, driver := usage.CPUTime(stack), usage.OwnCPUTime()
	return func(length time.Duration) float64 {
		cpus := func(used time.Duration) float64 { return float64(max(used, 0)) / float64(length) } // a server may have died
		return busyRatio(cpus(usage.CPUTime(stack)-servers), cpus(usage.OwnCPUTime()-driver),
			float64(placement.ServerCPUs(stack.Pinned)), quota.CPUs)
	}
}

// busyRatio divides the CPUs that the servers have used by those that they have, or by what the driver has left of a
// quota if that is less. A quota of 0 is no limit.
func busyRatio(servers, driver, serverCPUs, quota float64) float64 {
	if quota > 0 && servers > 0 {
		serverCPUs = min(serverCPUs, max(quota-driver, servers))
	}
	return servers / serverCPUs
}
