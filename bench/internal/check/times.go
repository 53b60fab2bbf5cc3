package check

import (
	"slices"

	"lockcost/bench/internal/history"
	"lockcost/env"
	"lockcost/results"
)

// Recovered returns when the fault's effect ended: when the scenario says so, or
// else at the first grant after the first write.
func Recovered(e *Evidence) int64 {
	if e.RecoveredNS > 0 {
		return e.RecoveredNS
	}
	if at, ok := history.FirstGrant(e.Ops, "", max(e.FaultNS, e.FirstWriteNS)); ok {
		return min(at, e.EndNS)
	}
	return e.EndNS
}

// failoverTimes records when each stage of the failover was reached.
func failoverTimes(r *results.Trial, e *Evidence, ops []history.Op) {
	onset := e.OnsetNS()
	if e.PromotedNS > 0 { // times count from the fault, which was not this failover's cause
		r.Metrics["grants_after_promotion"] = countGrants(ops, e.PromotedNS, e.EndNS)
		r.Metrics["promoted_after_crash_ns"] = e.PromotedNS - onset
		return
	}
	for timing, at := range e.Milestones {
		r.Times[timing] = at - onset
	}
	if e.FirstWriteNS == 0 {
		return
	}
	r.Times[results.FirstWrite] = e.FirstWriteNS - onset
	from := e.FirstWriteNS
	if announced, ok := e.Milestones[results.Announced]; ok && e.CrashNS == 0 {
		from = announced // until then, grants may come from the old primary
	}
	clients := map[results.Timing]string{results.FirstGrantB: env.Clients[1]}
	if !e.Pinned {
		clients[results.FirstGrant] = ""
		clients[results.FirstGrantA] = env.Clients[0]
	}
	for timing, client := range clients {
		if at, ok := history.FirstGrant(ops, client, from); ok {
			r.Times[timing] = at - onset
		}
	}
}

// outageTimes records the longest time without a grant, and the first refusal for
// lack of replicas.
func outageTimes(r *results.Trial, e *Evidence, ops []history.Op) {
	if longest, open, ok := history.LongestOutage(ops, e.FaultNS, e.EndNS); ok {
		r.Times[results.Outage] = longest
		r.OutageOpen = open
	}
	for _, op := range ops {
		a := op.Acquire
		if a.InvokedNS >= e.FaultNS && (a.Result == history.Unreplicated || a.Result == "redis-noreplicas") {
			r.Times[results.FirstRejection] = a.ReturnedNS - e.FaultNS
			r.Metrics["grants_before_rejection"] = countGrants(ops, e.FaultNS, a.ReturnedNS)
			return
		}
	}
}

// quorumTimes records what clients saw while there was no majority, and how soon
// after its return a lock was granted.
func quorumTimes(r *results.Trial, e *Evidence, ops []history.Op) {
	if e.QuorumBackNS == 0 {
		return
	}
	r.Metrics["grants_without_quorum"] = countGrants(ops, e.QuorumLostNS, e.QuorumBackNS)
	var longest int64
	for _, op := range ops {
		a := op.Acquire
		if a.InvokedNS >= e.QuorumLostNS && a.ReturnedNS <= e.QuorumBackNS && a.Result != history.Granted {
			longest = max(longest, a.ReturnedNS-a.InvokedNS)
		}
	}
	r.Metrics["max_rejection_latency_ns"] = longest
	if at, ok := history.FirstGrant(ops, "", e.QuorumBackNS); ok {
		r.Metrics["quorum_recovery_ns"] = at - e.QuorumBackNS
	}
}

// orphanTimes records the longest time that a lock stays without a holder.
func orphanTimes(r *results.Trial, e *Evidence, ops []history.Op) {
	if len(e.Orphans) == 0 {
		return
	}
	since, granted := orphanedSince(ops)
	var neverGranted, longest int64
	for order, expires := range e.Orphans {
		if !granted[order] {
			neverGranted++
		}
		longest = max(longest, expires-since[order])
	}
	r.Metrics["orphaned_and_never_granted"] = neverGranted
	r.Times[results.OrphanedFor] = longest
}

// orphanedSince returns when each order's lock was last used, and which locks
// were ever granted. ops are in the order in which acquisitions returned.
func orphanedSince(ops []history.Op) (since map[int64]int64, granted map[int64]bool) {
	since, granted = map[int64]int64{}, map[int64]bool{}
	for _, op := range ops {
		if _, used := since[op.Order]; used && op.Acquire.Result == history.Held {
			continue // this client only found that the lock was still there
		}
		last := op.Acquire
		if op.Release != nil {
			last = *op.Release
		}
		since[op.Order] = max(since[op.Order], last.ReturnedNS)
		granted[op.Order] = granted[op.Order] || op.Acquire.Result == history.Granted
	}
	return since, granted
}

// countGrants counts the locks that were both requested and granted between two
// times.
func countGrants(ops []history.Op, from, to int64) (n int64) {
	for _, op := range ops {
		if op.Acquire.Result == history.Granted && op.Acquire.InvokedNS >= from && op.Acquire.ReturnedNS <= to {
			n++
		}
	}
	return n
}

// holderTimes records when holders that were still working lost their locks, and
// when they learned it. Both are medians, counted from the fault.
func holderTimes(r *results.Trial, e *Evidence, ops []history.Op) {
	var lost, notified, delays []int64
	aborted := int64(0) // jobs that stopped before they had an effect
	for _, op := range ops {
		if op.Read != nil && op.Read.Result == history.Lost || op.Charge != nil && op.Charge.Result == history.Lost {
			aborted++
		}
		at, known := e.Ended[op.Order]
		if !known || op.Acquire.Result != history.Granted || op.Acquire.InvokedNS >= e.FaultNS ||
			op.NotifiedNS == 0 && op.Release != nil && op.Release.InvokedNS <= at {
			continue
		}
		lost = append(lost, at-e.FaultNS)
		if op.NotifiedNS > 0 {
			notified = append(notified, op.NotifiedNS-e.FaultNS)
			delays = append(delays, op.NotifiedNS-at)
		}
	}
	if len(lost) == 0 {
		return
	}
	r.Times[results.LockLost] = median(lost)
	r.Metrics["holders_notified"] = int64(len(notified))
	r.Metrics["holders_not_notified"] = int64(len(lost) - len(notified))
	r.Metrics["jobs_aborted"] = aborted
	if len(notified) > 0 {
		r.Times[results.LossDetected] = median(notified)
		r.Metrics["notification_delay_ns"] = median(delays)
	}
}

// median returns the middle value, or the lower of the two middle ones.
func median(all []int64) int64 {
	slices.Sort(all)
	return all[(len(all)-1)/2]
}
