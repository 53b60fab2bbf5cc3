package schedule

import (
	"context"
	"slices"
	"strings"

	"lockcost/results"
)

// Fault is something that can happen at a step of a request.
type Fault struct {
	Name, Summary string
	// Plan returns the schedules with this fault, given the results so far.
	Plan func(Known) Plan
	// play runs the requests up to the end of the fault. Afterwards, every trial ends in the same way; see conclude.
	play func(context.Context, *trial, Schedule) error
}

// Plan lists the schedules with one fault.
type Plan struct {
	Schedules []Schedule
	// Obstacle says why there are no schedules, or why they cannot give a result and should not be played.
	Obstacle string
}

// The names of the faults whose results others build on.
const (
	Expect       = "expect" // it is judged from a serial run, and has no entry in Faults
	Repeat       = "repeat"
	Burst        = results.BurstCheck
	race         = "race"
	sameInstance = "same-instance"
	lockLost     = "lock-lost"
	holderKilled = "holder-killed"
	webhookRace  = "webhook-race"
	webhookTwice = "webhook-twice"
)

// Faults returns the faults in the order of the search. The likeliest and the quickest come first. A second entry
// with the same name is a second round. Those of the races hold both requests, and come last because their number
// grows with the square of the steps.
func Faults() []Fault {
	return []Fault{
		{Repeat, "the request is sent again afterwards", planRepeat, playRepeat},
		{race, "a second request runs while the first is held", planRace, playRace},
		{sameInstance, "both requests go to one instance", planSameInstance, playSameInstance},
		{lockLost, "the lock is lost, and a second request runs", planLockLost, playLockLost},
		{webhookRace, "a webhook arrives while the request is held", planWebhookRace, playRace},
		{webhookTwice, "a webhook arrives twice", planWebhookTwice, playWebhookTwice},
		{lockLost, "", planReleaseAfterLoss, playLockLost},
		{Burst, "several requests run at once, and none is held", planBurst, playBurst},
		{"reply-lost", "a step takes effect, but its reply is lost", interrupting(planReplyLost), playReplyLost},
		{"decline", "a card is declined, and another is tried", planDecline, playDecline},
		{"other-card", "a reply is lost, and another card is tried", interrupting(planOtherCard), playOtherCard},
		{"3d-secure", "the customer abandons 3-D Secure", planChallenge, playChallenge},
		{"provider-error", "the provider answers with status 500", interrupting(planErrorBefore), playErrorBefore},
		{"provider-error", "", interrupting(planErrorAfter), playErrorAfter},
		{"key-in-use", "a call is still running when it is retried", interrupting(planKeyInUse), playKeyInUse},
		{holderKilled, "the instance is killed", interrupting(planKill), playKill},
		{"keys-expired", "the instance is killed, and the retry takes a day", interrupting(planKeysExpired), playKeysExpired},
		{"step-fails", "one step fails, and the next ones pass", interrupting(planStepFails), playStepFails},
		{"unreachable", "a server becomes unreachable", interrupting(planUnreachable), playUnreachable},
		{"hang-up", "the caller hangs up", interrupting(planHangUp), playHangUp},
		{"restart", "the other instance restarts while the first is held", interrupting(planRestart), playRestart},
		{"slow-step", "a step takes longer than the lease", planSlowStep, playSlowStep},
		{"planned-failover", "Redis fails over on request", interrupting(planFailover), playPlannedFailover},
		{"crash-disconnected", "Redis crashes while its replica is disconnected", interrupting(planCrash), playCrash},
		{race, "", planSecondRound(race), playRace},
		{webhookRace, "", planSecondRound(webhookRace), playRace},
		{webhookTwice, "", planSecondRound(webhookTwice), playWebhookTwice},
	}
}

// NeedsNoFault reports whether the schedules with this name only repeat and interleave requests, as any day's traffic
// does.
func NeedsNoFault(name string) bool {
	return slices.Contains([]string{Expect, Repeat, race, sameInstance, Burst, webhookRace, webhookTwice}, name)
}

// typicalCauses lists what a fault is the likeliest to show, besides the cause that has its name.
var typicalCauses = map[string]string{
	Repeat: "not-idempotent",
	race: "no-lock outside-lock released-before-commit released-before-payment ignored-lock lock-not-atomic " +
		"stale-read lock-keys-differ lease-too-short claim-reset",
	lockLost:           "release-without-owner-check marker-lost",
	"step-fails":       "error-after-commit",
	"reply-lost":       "own-key-taken-for-duplicate",
	"unreachable":      "ignored-redis-error record-needs-redis",
	"decline":          "key-reused-after-decline decline-ignored decline-is-final",
	"holder-killed":    "lock-never-expires lease-too-long busy-taken-for-done",
	"slow-step":        "lease-ended",
	"planned-failover": "lost-in-failover",
}

// Shows reports whether name is that of the fault, or of a cause that is typical of it.
func (f Fault) Shows(name string) bool {
	return name == f.Name || slices.Contains(strings.Fields(typicalCauses[f.Name]), name)
}
