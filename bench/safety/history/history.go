// Package history records the operations of the clients in a fault experiment, and checks
// them for double grants, repeated fencing tokens and false rejections.
//
// Times are nanoseconds since the start of the trial, on the recorder's clock. An
// operation takes effect at some point between its invocation and its return, so a checker
// reports an anomaly only if no linearization explains the history.
package history

import "time"

// Clock measures the time of a trial, in nanoseconds since Start.
type Clock struct{ Start time.Time }

// Now returns the current time.
func (c Clock) Now() int64 { return int64(time.Since(c.Start)) }

// Since returns the time that has elapsed since ns, which is a value of Now.
func (c Clock) Since(ns int64) time.Duration { return time.Duration(c.Now() - ns) }

// Op is one client's attempt to acquire an order's lock, with the steps that it ran under
// the lock.
type Op struct {
	Client string `json:"client"`
	Order  int64  `json:"order"` // also names the lock's key
	// The result of Acquire is Granted, Held, Unreplicated, or an error's kind.
	Acquire Step `json:"acquire"`
	// CutOff means that the trial's timeout ended the acquisition, so it is unknown what the
	// client would have decided.
	CutOff bool `json:"cut_off,omitempty"`
	// TTLNS is the guaranteed lifetime of the lock, from when it was written. It is 0 if there
	// is no guarantee; such a lock is never reported as granted twice.
	TTLNS int64  `json:"ttl_ns"`
	Token uint64 `json:"token,omitempty"` // 0 if the lock has no tokens
	// NotifiedNS is when the holder was notified that its lock is lost, if that was before its
	// release; otherwise 0. The job takes no further step after that.
	NotifiedNS int64 `json:"notified_ns,omitempty"`
	// Retry marks an attempt after the end of the scenario, which tests whether an
	// unpaid order can still be paid.
	Retry bool `json:"retry,omitempty"`

	// The steps after a grant; nil if the operation did not get that far.
	Read    *Step `json:"read,omitempty"`    // Unpaid, Paid, Stale, Claimed, Lost, or an error's kind
	Pay     *Step `json:"pay,omitempty"`     // Paid, InProgress, Lost, or an error's kind
	Charge  *Step `json:"charge,omitempty"`  // Charged, Duplicate, Stale, Lost, or an error's kind
	Release *Step `json:"release,omitempty"` // Released, Lost, or an error's kind

	// These come between Read and Pay, if the path stores intents and the order has none.
	CreateIntent *Step `json:"create_intent,omitempty"` // Created, Lost, or an error's kind
	StoreIntent  *Step `json:"store_intent,omitempty"`  // Stored, Lost, or an error's kind
}

// Step is one step of an operation.
type Step struct {
	InvokedNS  int64  `json:"invoked_ns"`
	ReturnedNS int64  `json:"returned_ns"`
	Result     string `json:"result"`
	// Skipped means that the holder did not begin the step, because it knew that
	// its lock was lost.
	Skipped bool `json:"skipped,omitempty"`
}

// Results of steps. Any other result is the kind of an error.
const (
	Granted      = "granted"
	Held         = "held"
	Unreplicated = "unreplicated"

	Unpaid  = "unpaid"
	Paid    = "paid"
	Stale   = "stale"
	Claimed = "claimed" // another job has claimed the order

	Created = "created"
	Stored  = "stored" // the order has an intent, which may be that of another job

	InProgress = "in-progress" // the provider is processing another payment with the same idempotency key or intent

	Charged   = "charged"
	Duplicate = "duplicate"

	Released = "released"
	// Lost is the result of a release if the lock no longer belonged to the
	// holder. It is also the result of an earlier step that was not made, or
	// was canceled, because the holder already knew that the
	// lock was lost.
	Lost = "lost"
)
