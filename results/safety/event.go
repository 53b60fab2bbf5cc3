package safety

import (
	"slices"
	"strings"
)

// Event is an anomaly or side effect that a trial counts.
type Event string

// The events that harm a customer. They count orders, after the retries at the end of a trial.
const (
	ChargedTwice    Event = "charged_twice"     // the provider's log has more than one payment
	RecordedTwice   Event = "recorded_twice"    // the ledger has more than one charge
	PaidNotRecorded Event = "paid_not_recorded" // the provider has a payment, and the ledger no charge
	Stuck           Event = "stuck"             // neither has the charge, although the lock service grants locks
)

// The events that show what happened to the locks and the ledger.
const (
	DoubleGrant    Event = "double_grants"    // a lock was granted during another holder's lease
	LostCharge     Event = "lost_charges"     // an acknowledged charge is missing from the ledger
	RepeatedToken  Event = "repeated_tokens"  // a fencing token was issued twice
	FalseRejection Event = "false_rejections" // the ledger rejected the current holder
	OrphanedLock   Event = "orphaned_locks"   // a lock remains on the primary without a holder
	LostGrant      Event = "lost_grants"      // a held lock is missing on the promoted replica
	OutlivedLease  Event = "outlived_leases"  // a holder still worked after its lock expired and was regranted
)

// Harms lists the events that harm a customer, the worst first.
var Harms = []Event{ChargedTwice, RecordedTwice, PaidNotRecorded, Stuck}

// Events lists all events in the order of the tables.
var Events = slices.Concat(Harms,
	[]Event{DoubleGrant, LostCharge, RepeatedToken, FalseRejection, OrphanedLock, LostGrant, OutlivedLease})

// Title returns the event's display name, such as "charged twice".
func (e Event) Title() string {
	if e == PaidNotRecorded {
		return "paid, not recorded"
	}
	return strings.ReplaceAll(string(e), "_", " ")
}
