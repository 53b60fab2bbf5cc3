// Package report has the record of what `lockcost check` has found, and writes it as text, Markdown and JUnit XML.
package report

// Report is what `lockcost check` found out about a user's service.
type Report struct {
	// Steps are the steps of the user's request in a run without a fault.
	Steps []Step `json:"steps"`
	// Serial is the run with which the schedules are compared: a new thing, the request, and the other request or a
	// repetition.
	Serial []SerialOutcome `json:"serial"`
	// Inferred describes, in sentences, what was concluded from a few runs and taken to be true of all others.
	Inferred []string `json:"inferred"`
	// Lock is nil if the service was not seen to take a lock in Redis.
	Lock *Lock `json:"lock"`
	// Asynchronous reports whether the service answers a request before it has done the work.
	Asynchronous bool `json:"asynchronous"`
	// StateCompared is false if the user gave no command for the state, so that only payments were compared.
	StateCompared bool `json:"state_compared"`
	// NoPayment reports that no request was seen to move or hold money, so that the result says nothing about payments.
	NoPayment bool `json:"no_payment,omitempty"`
	// UncountedCalls lists the writes to the user's stubs if none of them counts as a payment, as "METHOD host/path".
	UncountedCalls []string `json:"uncounted_calls,omitempty"`
	// RefusedHosts lists the hosts that the service has tried to call, and that are neither the provider nor a stub.
	RefusedHosts []string `json:"refused_hosts,omitempty"`
	// DirectCalls lists the addresses of other machines to which the service was seen to connect without the proxy.
	// If there are any, no fault was tried.
	DirectCalls []string `json:"direct_calls,omitempty"`
	// LocalPorts lists the TCP ports on this machine to which the service was seen to connect, apart from its own and
	// lockcost's.
	LocalPorts []int `json:"local_ports,omitempty"`
	// Restarts says, for each time that an instance has died by itself and was started again, how it has died.
	Restarts []string  `json:"restarts,omitempty"`
	Checks   []Check   `json:"checks"`
	Findings []Finding `json:"findings"`
	// Changes groups the failures by what cures them. Those that need no fault come first, and the accepted ones last.
	Changes []Change `json:"changes"`
	// UnusedAccepts lists the names that the user has accepted, but that a complete search did not need.
	UnusedAccepts []string `json:"unused_accepts,omitempty"`
}

// Step is one command, statement or call of a service.
type Step struct {
	Server string `json:"server"` // redis, database or provider
	Text   string `json:"text"`
	// Omitted reports that no fault was tried at the step, because it lies within many repetitions of it.
	Omitted bool `json:"omitted,omitempty"`
}

// SerialOutcome is the outcome of a serial run after one more request.
type SerialOutcome struct {
	Request string `json:"request,omitempty"` // request, other-request or webhook; "" before the first
	Done    bool   `json:"done"`              // its command has exited with status 0
	Output  string `json:"output,omitempty"`  // the last line that its command has printed
	State   string `json:"state"`
	// Paid and Held are what the customer has paid so far, and what is held on the card, in the currency's smallest unit.
	Paid int64 `json:"paid,omitempty"`
	Held int64 `json:"held,omitempty"`
}

// Lock is the lock of a service, as observed in the commands that Redis received.
type Lock struct {
	Key     string `json:"key"` // * stands for an ID
	DB      int    `json:"db"`
	LeaseNS int64  `json:"lease_ns"` // 0 if the lock never expires
}

// Check is the result of all schedules with one fault.
type Check struct {
	Name    string  `json:"name"`
	Summary string  `json:"summary"` // describes the fault
	Verdict Verdict `json:"verdict"` // the worst of any schedule
	// Reason says why the fault was not tested, or why a schedule was inconclusive. Timeline belongs to that schedule.
	Reason   string `json:"reason,omitempty"`
	Timeline []Line `json:"timeline,omitempty"`
	// Accepted reports whether the user has accepted that schedules with this fault are inconclusive.
	Accepted bool `json:"accepted,omitempty"`

	Schedules    int `json:"schedules"` // how many were planned; the next three are among them
	Failed       int `json:"failed"`
	Inconclusive int `json:"inconclusive"`
	NotReached   int `json:"not_reached"` // the budget ran out, or the run was interrupted

	Findings   []string `json:"findings,omitempty"` // their names
	DurationNS int64    `json:"duration_ns"`
}

// BurstCheck is the name of the Check whose runs are random. They are not schedules that the search has explored.
const BurstCheck = "burst"

// Finding stands for all schedules with the same cause and the same harm.
type Finding struct {
	// Name is the same in every run. It is that of the first cause, followed by a slash and the harm if there was one.
	Name     string  `json:"name"`
	Verdict  Verdict `json:"verdict"`          // Failed or Warning
	Reason   string  `json:"reason,omitempty"` // describes the harm
	Accepted bool    `json:"accepted,omitempty"`
	Causes   []Cause `json:"causes"`
	// Schedules is how many schedules have shown it. Fault and Timeline belong to the shortest.
	Schedules int    `json:"schedules"`
	Fault     string `json:"fault"`
	Timeline  []Line `json:"timeline"`
}

// Change is one change to the service, with the failures that it cures.
type Change struct {
	Name   string `json:"name"`
	Advice string `json:"advice"`
	// Harm and Timeline belong to the simplest schedule that fails.
	Harm     string `json:"harm"`
	Timeline []Line `json:"timeline"`
	// Worst is nil unless another schedule does worse harm. An accepted harm counts only if all are accepted.
	Worst *Failure `json:"worst,omitempty"`
	// Mistakes describes, in a sentence each, the mistakes in the lock code that have led to the failures.
	Mistakes []string `json:"mistakes,omitempty"`
	// WithoutFault lists the checks that have shown the harm although nothing has failed, and Faults lists the others.
	WithoutFault []string `json:"without_fault,omitempty"`
	Faults       []string `json:"faults,omitempty"`
	Findings     []string `json:"findings"`           // their names
	Accepted     bool     `json:"accepted,omitempty"` // all of them are
}

// Failure is a schedule that has failed.
type Failure struct {
	Harm     string `json:"harm"`
	Fault    string `json:"fault"`
	Timeline []Line `json:"timeline"`
}

// shown returns the failure that heads a change.
func (c Change) shown() Failure {
	if c.Worst != nil {
		return *c.Worst
	}
	return Failure{Harm: c.Harm, Timeline: c.Timeline}
}

// Verdict is the conclusion from one or more schedules.
type Verdict string

// The verdicts.
const (
	OK           Verdict = "ok"           // the fault took effect, and the outcome was that of a serial run
	Warning      Verdict = "warning"      // like OK, but the lock code has a bug
	Failed       Verdict = "failed"       // no serial run has this outcome
	Inconclusive Verdict = "inconclusive" // no harm was seen, but that proves nothing
	NotTested    Verdict = "not-tested"   // the fault does not apply, or lacks a command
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
	CauseGuard CauseKind = "guard" // a missing or wrong safeguard at the provider or in the database
)

// Line is a line in the timeline of a schedule.
type Line struct {
	AtNS     int64  `json:"at_ns"`              // since the first request
	Instance string `json:"instance,omitempty"` // "A" or "B"; "" for what lockcost or Redis does
	Server   string `json:"server,omitempty"`   // as in Step, if the line is a step
	Text     string `json:"text"`
}

// Failures returns the names of the findings with harm that the user has not accepted.
func (r *Report) Failures() (names []string) {
	for _, f := range r.Findings {
		if f.Verdict == Failed && !f.Accepted {
			names = append(names, f.Name)
		}
	}
	return names
}

// Doubts returns the names of the checks that have no result for a schedule, unless the user has accepted that.
func (r *Report) Doubts() (names []string) {
	for _, c := range r.Checks {
		if c.Inconclusive+c.NotReached > 0 && !c.Accepted {
			names = append(names, c.Name)
		}
	}
	return names
}
