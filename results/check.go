package results

// CheckReport is what `lockcost check` found out about a user's service.
type CheckReport struct {
	// Lock is nil if the service was not seen to take a lock in Redis.
	Lock *ServiceLock `json:"lock"`
	// Asynchronous reports whether the service answers a request before it has paid.
	Asynchronous bool `json:"asynchronous"`
	// IgnoredCalls lists the writes to the provider that were not taken for payments, as "METHOD /path".
	IgnoredCalls []string `json:"ignored_calls,omitempty"`
	Checks       []Check  `json:"checks"`
}

// ServiceLock is the lock of a service, as observed in the commands that Redis received.
type ServiceLock struct {
	Key     string `json:"key"` // {order} stands for the order's ID
	DB      int    `json:"db"`
	LeaseNS int64  `json:"lease_ns"`          // 0 if the lock never expires
	Renewed *bool  `json:"renewed,omitempty"` // nil unless a renewal or a whole lease was observed
}

// Check is the result of one check. Each check tries to pay a single order.
type Check struct {
	Name    string       `json:"name"`
	Summary string       `json:"summary"` // describes the fault
	Verdict CheckVerdict `json:"verdict"`
	// Reason describes the harm that was done if the check failed. Otherwise it says why the check is inconclusive
	// or was not tested.
	Reason string `json:"reason,omitempty"`
	// Accepted reports whether the user has accepted that this check does not pass.
	Accepted   bool        `json:"accepted,omitempty"`
	Payments   int         `json:"payments"`           // how often the provider charged the customer
	Recorded   *int        `json:"recorded,omitempty"` // charges in the ledger; nil if they were not counted
	Causes     []Cause     `json:"causes,omitempty"`
	Timeline   []CheckStep `json:"timeline,omitempty"`
	DurationNS int64       `json:"duration_ns"`
}

// CheckVerdict is the conclusion of a check.
type CheckVerdict string

// The verdicts of a check.
const (
	CheckOK           CheckVerdict = "ok"           // the fault took effect, and the order was paid once
	CheckWarning      CheckVerdict = "warning"      // like CheckOK, but the lock code has a bug
	CheckFailed       CheckVerdict = "failed"       // the order was not paid and recorded exactly once
	CheckInconclusive CheckVerdict = "inconclusive" // no harm was seen, but that proves nothing
	CheckNotTested    CheckVerdict = "not-tested"   // the check does not apply, or lacks a command
)

// Cause is something that led to harm, or could have.
type Cause struct {
	Name string    `json:"name"` // stable, such as released-before-commit
	Kind CauseKind `json:"kind"`
	Text string    `json:"text"` // sentences about what happened, and what to do about it
}

// CauseKind distinguishes a mistake in the code from a problem that no lock can prevent.
type CauseKind string

// The kinds of causes.
const (
	CauseBug   CauseKind = "bug"   // a mistake in the lock code
	CauseLimit CauseKind = "limit" // it can happen with a correct lock too
	CauseGuard CauseKind = "guard" // a missing or wrong safeguard at the provider or in the ledger
)

// CheckStep is a line in the timeline of a check.
type CheckStep struct {
	AtNS int64  `json:"at_ns"` // since the first request
	Text string `json:"text"`
}

// Unaccepted returns the names of the checks with this verdict that the user has not accepted.
func (r *CheckReport) Unaccepted(verdict CheckVerdict) (names []string) {
	for _, c := range r.Checks {
		if c.Verdict == verdict && !c.Accepted {
			names = append(names, c.Name)
		}
	}
	return names
}
