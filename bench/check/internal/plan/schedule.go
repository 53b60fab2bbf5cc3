// Package plan chooses the schedules of a search. Each of its planners, such as Race or Kill, is a pure function of
// what is known about the service so far.
//
// This is the bounded search of CHESS (Musuvathi and Qadeer, PLDI 2007), with a fault at each intermediate state as in
// Sieve (Sun et al., OSDI 2022).
package plan

import (
	"slices"
	"time"

	"lockcost/bench/check/internal/service"
	"lockcost/bench/check/internal/trace"
	"lockcost/bench/check/internal/verdict"
	"lockcost/bench/check/report"
)

// Schedule is an order of steps with at most one fault.
type Schedule struct {
	First, Second service.Command
	At            verdict.Step  // the step of the first request at which the fault strikes
	Until         *verdict.Step // a second step to hold, if the fault has a use for one
	Before        bool          // a kill comes before the step instead of after it
	Overlap       bool          // the second request runs before a kill
	OtherFirst    bool          // the second request comes before the interrupted caller retries
	InDatabase    bool          // the lock that is lost is one in the database
	SlowReply     bool          // the step takes effect at once, and its reply is slow
	Delay         time.Duration // how long a slow step takes
}

// AfterEnd reports whether the fault strikes at no step, but when the first request has ended.
func (s Schedule) AfterEnd() bool { return s.At.Position == verdict.Position{} }

// Unlikely reports whether the schedule should come after all others.
func (s Schedule) Unlikely() bool { return s.At.Unlikely || s.Until != nil && s.Until.Unlikely }

// Result is a schedule that has been played.
type Result struct {
	Fault string
	Schedule
	Run trace.Run
	verdict.Verdict
	Ended    time.Time
	Duration time.Duration
}

// Plan lists the schedules with one fault.
type Plan struct {
	Schedules []Schedule
	// Obstacle says why there are no schedules, or why they cannot give a result and should not be played.
	Obstacle string
}

// The names of the faults whose results others build on.
const (
	FaultExpect       = "expect" // it is judged from a serial run, and has no schedule
	FaultRepeat       = "repeat"
	FaultBurst        = report.BurstCheck
	FaultRace         = "race"
	FaultSameInstance = "same-instance"
	FaultLockLost     = "lock-lost"
	FaultDecline      = "decline"
	FaultHolderKilled = "holder-killed"
	FaultWebhookRace  = "webhook-race"
	FaultWebhookTwice = "webhook-twice"
)

// Foundation reports whether other schedules are planned from the results of a fault's first round. They would be
// missing, and not even counted, if that round were incomplete.
func Foundation(name string) bool {
	return slices.Contains([]string{FaultRace, FaultLockLost, FaultWebhookRace, FaultWebhookTwice}, name)
}

// NeedsNoFault reports whether the schedules with this name only repeat and interleave requests, as any day's traffic
// does.
func NeedsNoFault(name string) bool {
	return slices.Contains([]string{
		FaultExpect, FaultRepeat, FaultRace, FaultSameInstance, FaultBurst, FaultWebhookRace, FaultWebhookTwice,
	}, name)
}

// DefaultRecovery is how long a service may take to finish interrupted work, unless the user says otherwise.
const DefaultRecovery = 2 * time.Second
