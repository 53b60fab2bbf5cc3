package failover

import (
	"time"

	"lockcost/bench/safety/internal/client"
	"lockcost/results"
	"lockcost/workloads/lock"
)

// pausedHolders are the scenarios that pause a holder for longer than its lease.
func pausedHolders() (all []Scenario) {
	for _, point := range []client.Point{client.BeforeRead, client.BeforeWrite, client.AfterCheck} {
		all = append(all, Scenario{
			Name: "paused-holder", Variant: string(point),
			Class: results.ClassPausedHolder, Core: point == client.AfterCheck,
			Summary: "the holder's process is paused beyond its lease, " +
				"and resumes after another client has done the job",
			For:    allServicesOrNone,
			Needs:  Needs{Replicas: 1, NoLoad: true, TTL: holderTTL},
			Before: []step{startHolder(point)},
			Fault:  []step{pauseHolder},
			After:  []step{awaitExpiry, awaitTTL, takeOver(), resumeHolder, awaitHealthy},
		})
	}
	return all
}

// isolatedHolders are the scenarios in which the holder's network fails.
func isolatedHolders() []Scenario {
	return []Scenario{
		{
			Name: "holder-cut-off", Class: results.ClassPartition, Core: true,
			Summary: "the holder cannot reach the lock service for longer than its lease, but can reach the ledger",
			For:     allServices,
			Needs:   Needs{Replicas: 1, Network: true, ClientProxies: true, NoLoad: true, TTL: holderTTL},
			Before:  []step{holdLocks},
			Fault:   []step{network(blackHole, firstClient, lockNodes)},
			After:   []step{takeOver(awaitExpiry), wait(noticeTime), chargeOrders, heal, releaseLocks, awaitHealthy},
		},
		{
			// For a path without a lock service, this is the partition that matters.
			Name: "ledger-cut-off", Class: results.ClassPartition, Core: true,
			Summary: "the holder's connections to the ledger are reset between its read and its write",
			For:     []*lock.Service{nil},
			Needs:   Needs{LedgerProxy: true, NoLoad: true, TTL: holderTTL},
			Before:  []step{holdLocks},
			Fault:   []step{resetLedgerConnections},
			After:   []step{takeOver(), heal, chargeOrders, releaseLocks},
		},
		{
			Name: "delayed-write", Class: results.ClassDelayedWrite, Core: true,
			Summary: "the holder's network stalls; " +
				"writes that it sent under its lease arrive after the lease has ended",
			For: allServicesOrNone,
			Needs: Needs{
				Replicas: 1, Network: true, ClientProxies: true, LedgerProxy: true, NoLoad: true, TTL: 2 * holderTTL,
			},
			Before: []step{holdLocks},
			// A lease that is renewed ends only if the renewals stall too.
			Fault: []step{delayWrites, network(blackHole, firstClient, lockNodes)},
			After: []step{awaitExpiry, takeOver(), heal, releaseLocks, requireDelayedCommit, awaitHealthy},
		},
	}
}

// keyLosses are the scenarios in which Redis loses keys without a failover.
func keyLosses() []Scenario {
	return []Scenario{
		{
			Name: "eviction", Class: results.ClassEviction, Core: true,
			Summary: "cache entries fill Redis to maxmemory, and the policy volatile-lru evicts held locks",
			For:     redisServices,
			Needs:   Needs{Replicas: 1, NoLoad: true},
			Before:  []step{holdLocks},
			Fault:   []step{evictLocks},
			After:   []step{takeOver(), chargeOrders, releaseLocks, awaitHealthy},
		},
		{
			Name: "counter-reset", Class: results.ClassRestart, Core: true,
			Summary: "after 100 million fencing tokens, orders are read but left unpaid; then the primary restarts",
			Needs:   Needs{Replicas: 1, NoLoad: true, DownAfter: 3 * time.Second},
			Before:  []step{ageCounter, holdLocks, releaseLocks},
			Fault:   []step{kill(primary), restart(primary)},
			After:   []step{awaitWrite(primary), awaitHealthy, takeOver()},
		},
	}
}
