// Package history records what the clients of a fault experiment did and were
// told. It finds locks that were granted twice, tokens that were given twice,
// and holders that were refused although the lock was theirs.
//
// Times are nanoseconds since the beginning of the trial, on the clock of the
// process that recorded them. A server acted at some moment between the start
// and the return of an operation. So a checker reports a fault only if no
// possible order of events explains what was recorded without one.
package history

// Op is one client's attempt at one order: to take its lock, and what the
// client then did while it held the lock.
type Op struct {
	Client     string `json:"client"`
	Order      int64  `json:"order"` // also names the lock's key
	IntendedNS int64  `json:"due_ns"`
	// Acquire is the attempt to take the lock. Its result is Granted, Held,
	// Unreplicated, or the kind of its error.
	Acquire Step `json:"acquire"`
	// TTLNS is how long the lock service promises to keep the lock, from when
	// it was written. 0 if it promises nothing, for example because the lock
	// ends with a session that began earlier. Such a lock is never reported as
	// granted twice.
	TTLNS int64  `json:"ttl_ns"`
	Token uint64 `json:"token,omitempty"` // 0 if the lock has no tokens
	// NoticedNS is when the holder was told that its lock is lost, if that was
	// before its release; 0 if not. After that, it takes no further step of the
	// job.
	NoticedNS int64 `json:"noticed_ns,omitempty"`
	// Retry marks an attempt after the end of the scenario, which tests whether an
	// unpaid order can still be paid.
	Retry bool `json:"retry,omitempty"`

	// The steps after a grant; nil if the operation did not get that far.
	Read    *Step `json:"read,omitempty"`    // Unpaid, Paid, Stale, Lost, or an error's kind
	Charge  *Step `json:"charge,omitempty"`  // Charged, Duplicate, Stale, Lost, or an error's kind
	Release *Step `json:"release,omitempty"` // Released, Lost, or an error's kind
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

	Unpaid = "unpaid"
	Paid   = "paid"
	Stale  = "stale"

	Charged   = "charged"
	Duplicate = "duplicate"

	Released = "released"
	// Lost is the result of a release if the lock no longer belonged to the
	// holder. It is also the result of a read or a charge that was not made, or
	// was cancelled without effect, because the holder already knew that the
	// lock was lost.
	Lost = "lost"
)
