package failover

import (
	"time"

	"lockcost/bench/safety/internal/client"
	"lockcost/env"
	"lockcost/results/safety"
	"lockcost/workloads"
	"lockcost/workloads/lock"
)

// slowHolders are the scenarios in which a job takes longer than its lease.
func slowHolders() (all []Scenario) {
	for _, point := range []client.Point{client.BeforeRead, client.BeforeWrite, client.AfterCheck} {
		all = append(all, Scenario{
			Name: "paused-holder", Variant: string(point),
			Class: safety.ClassSlowHolder, Core: point == client.AfterCheck,
			Summary: "the holder's process is paused beyond its lease, " +
				"and resumes after another client has done the job",
			For:    allServicesOrNone,
			Needs:  Needs{Replicas: 1, NoLoad: true, TTL: holderTTL},
			Before: []step{startHolder(point)},
			Fault:  []step{pauseHolder},
			After:  []step{awaitExpiry, awaitTTL, takeOver(), resumeHolder, awaitHealthy},
		})
	}
	return append(all, Scenario{
		Name: "delayed-write", Class: safety.ClassSlowHolder, Core: true,
		Summary: "the holder's network stalls; " +
			"writes that it sent under its lease arrive after the lease has ended",
		For: allServicesOrNone,
		Needs: Needs{
			Replicas: 1, Network: true, ClientProxies: true, LedgerProxy: true, NoLoad: true, TTL: 2 * holderTTL,
		},
		Before: []step{holdLocks(client.BeforeWrite)},
		// Also cut the holder off from the lock service, because a lease that it keeps renewing would never end.
		Fault: []step{delayWrites, network(blackHole, firstClient, lockNodes)},
		After: []step{awaitExpiry, awaitTTL, takeOver(), heal, releaseLocks, requireDelayedCommit, awaitHealthy},
	})
}

// isolatedHolders are the scenarios in which the holder cannot reach its lock service, and nothing else
// endangers its job. They skip locks with a fixed TTL, whose holder would not even notice (see notApplicable).
func isolatedHolders() []Scenario {
	return []Scenario{
		{
			Name: "holder-cut-off", Class: safety.ClassHolderCutOff, Core: true,
			Summary: "the holder cannot reach the lock service until its lease has ended, but can still reach the ledger",
			For:     allServices, Only: workloads.Path.Renews,
			Needs:  Needs{Replicas: 1, Network: true, ClientProxies: true, NoLoad: true, TTL: holderTTL},
			Before: []step{holdLocks(client.BeforeWrite)},
			Fault:  []step{network(blackHole, firstClient, lockNodes)},
			After:  []step{takeOver(awaitExpiry), wait(noticeTime), chargeOrders, heal, releaseLocks, awaitHealthy},
		},
		{
			// A path without a lock service relies on the ledger to keep other jobs out, so cut it off from the ledger.
			Name: "ledger-cut-off", Class: safety.ClassHolderCutOff, Core: true,
			Summary: "the holder's connections to the ledger are reset between its payment and its write",
			For:     []*lock.Service{nil},
			Needs:   Needs{LedgerProxy: true, NoLoad: true, TTL: holderTTL},
			Before:  []step{holdLocks(client.BeforeWrite)},
			Fault:   []step{setProxy(reset)},
			After:   []step{takeOver(), heal, chargeOrders, releaseLocks},
		},
	}
}

// lostWork are the scenarios in which the lock works, but a payment or its record is forgotten.
func lostWork() []Scenario {
	return []Scenario{
		{
			Name: "holder-killed", Class: safety.ClassHolderDies, Core: true,
			Summary: "the holder's process is killed between its payment and its commit",
			For:     allServicesOrNone,
			Needs:   Needs{Replicas: 1, NoLoad: true, TTL: holderTTL, DownAfter: stableNodeTimeout},
			Before:  []step{startHolder(client.BeforeWrite), awaitPayments},
			Fault:   []step{killHolder},
			After:   []step{awaitExpiry, awaitTTL, takeOver(), awaitHealthy},
		},
		{
			Name: "reply-lost", Class: safety.ClassReplyLost, Core: true,
			Summary: "the provider charges the customer, but the connection is reset before its reply arrives",
			For:     allServicesOrNone,
			Needs:   Needs{Replicas: 1, ProviderProxy: true, NoLoad: true, TTL: 2 * holderTTL, DownAfter: stableNodeTimeout},
			Before:  []step{holdLocks(client.BeforePay)},
			Fault:   []step{setProxy(env.RouteState{HoldReplies: true}), resumeJobs, awaitPayments, setProxy(reset)},
			After:   []step{releaseLocks, takeOver(), awaitHealthy},
		},
	}
}

// keyLosses are the scenarios in which Redis loses keys without a failover.
func keyLosses() []Scenario {
	return []Scenario{
		{
			Name: "eviction", Class: safety.ClassEviction, Core: true,
			Summary: "cache entries fill Redis to maxmemory, and the policy volatile-lru evicts held locks",
			For:     redisServices,
			Needs:   Needs{Replicas: 1, NoLoad: true},
			Before:  []step{holdLocks(client.BeforeWrite)},
			Fault:   []step{evictLocks},
			After:   []step{takeOver(), chargeOrders, releaseLocks, awaitHealthy},
		},
		{
			Name: "counter-reset", Class: safety.ClassRestart, Core: true,
			Summary: "after 100 million fencing tokens, orders are read but left unpaid; then the primary restarts",
			Needs:   Needs{Replicas: 1, NoLoad: true, DownAfter: 3 * time.Second},
			Before:  []step{ageCounter, holdLocks(client.BeforePay), releaseLocks},
			Fault:   []step{kill(primary), restart(primary)},
			After:   []step{awaitWrite(primary), awaitHealthy, takeOver()},
		},
	}
}
