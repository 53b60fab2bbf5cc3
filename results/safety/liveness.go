package safety

// Liveness is the result of retrying, at the end of a trial, every order that no job has
// recorded. The retries go on until orphaned locks and pending claims have expired.
// By then the network has healed, paused processes run, and any failover is over.
// A killed server stays down unless the scenario restarts it.
type Liveness struct {
	RetryNS int64 `json:"retry_ns"` // time limit of the retries; every order gets at least one
	// Unpaid counts the orders that were still unpaid afterwards, by cause.
	Unpaid map[Blocker]int64 `json:"unpaid,omitempty"`
}

// Blocker is why an order cannot be paid.
type Blocker string

const (
	BlockedByOrphanedLock Blocker = "orphaned_lock" // the lock outlasts its TTL
	BlockedByClaim        Blocker = "pending_claim" // the claim of guard=claim outlasts its TTL
	BlockedByNoReplica    Blocker = "no_replica"    // a grant needs a replica, and the primary has none
	BlockedByStaleToken   Blocker = "stale_token"   // the fencing counter is behind the ledger
	BlockedByLateAck      Blocker = "late_ack"      // a replica is up, but WAIT or WAITAOF timed out
	BlockedByError        Blocker = "error"         // any other failure; how long it lasts is unknown
)

// Blockers lists the blockers in the order of the tables.
var Blockers = []Blocker{
	BlockedByNoReplica, BlockedByStaleToken, BlockedByOrphanedLock, BlockedByClaim, BlockedByLateAck, BlockedByError,
}
