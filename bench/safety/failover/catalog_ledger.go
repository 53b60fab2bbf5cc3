package failover

import (
	"slices"
	"time"

	"lockcost/bench/safety/internal/client"
	"lockcost/env"
	"lockcost/results/safety"
)

const strictVariant = "sync-strict"

// StrictReplica returns the failover of the ledger to a replica that is env.StrictlySynchronous.
func StrictReplica() Scenario {
	all := ledgerFailovers()
	return all[slices.IndexFunc(all, func(s Scenario) bool { return s.Variant == strictVariant })]
}

// ledgerFailovers are the scenarios in which the ledger's replica is cut off, and later takes over.
func ledgerFailovers() []Scenario {
	async := Scenario{
		Name: "ledger-failover", Class: safety.ClassLedgerFailover, Core: true,
		Summary: "the ledger is killed, and a replica without its last commits is promoted; " +
			"half of those orders are requested again",
		For:    allServicesOrNone,
		Needs:  Needs{Replicas: 1, LedgerReplica: true, NoLoad: true, DownAfter: stableNodeTimeout},
		Before: []step{disconnectLedgerReplica, holdLocks(client.BeforeWrite), chargeOrders, releaseLocks},
		Fault:  []step{failOverLedger, requireLostCharges},
		After:  []step{forgetHalf, takeOver(), awaitHealthy},
	}

	usual := async
	usual.Variant, usual.Class, usual.Core, usual.MaxTrials = "sync", "", false, 2
	usual.Summary = "a synchronous replica with the usual settings is cut off while jobs time out and are retried; " +
		"then it is promoted, and the provider forgets its keys"
	usual.Needs.LedgerTimeout = 2 * time.Second
	usual.Before = []step{cutOffSynchronousReplica(env.Synchronous)}
	usual.Fault = []step{failOverLedger, requireNoCharges}
	usual.After = append([]step{expireKeys}, async.After...)

	strict := usual
	strict.Variant = strictVariant
	strict.Summary = "like sync, but a commit's wait never ends: MariaDB and MySQL have AFTER_SYNC and the longest " +
		"timeout, and PostgreSQL gets no cancel requests"
	strict.Needs.LedgerProxy = true
	strict.Before = []step{dropCancelRequests, cutOffSynchronousReplica(env.StrictlySynchronous)}
	return []Scenario{async, usual, strict}
}
