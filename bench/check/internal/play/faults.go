package play

import (
	"context"
	"slices"
	"strings"

	"lockcost/bench/check/internal/plan"
	"lockcost/bench/check/internal/trial"
)

// Fault is something that can happen at a step of a request.
type Fault struct {
	Name, Summary string
	// Plan returns the schedules with this fault, given the results so far.
	Plan func(plan.Known) plan.Plan
	// play runs the requests up to the end of the fault. Afterwards, every trial ends in the same way; see conclude.
	play      func(context.Context, *trial.Trial, plan.Schedule) error
	aftermath aftermath
	// typical lists the causes that the fault is the likeliest to show, besides the one that has its name.
	typical string
}

// Faults returns the faults in the order of the search. The likeliest and the quickest come first. A second entry
// with the same name is a second round. Those of the races hold both requests, and come last because their number
// grows with the square of the steps.
func Faults() []Fault {
	return []Fault{
		{
			Name: plan.FaultRepeat, Summary: "the request is sent again afterwards",
			Plan: plan.Repeat, play: playRepeat,
			typical: "not-idempotent",
		},
		{
			Name: plan.FaultRace, Summary: "a second request runs while the first is held",
			Plan: plan.Race, play: playRace,
			typical: "no-lock outside-lock released-before-commit released-before-payment ignored-lock lock-not-atomic " +
				"stale-read lock-keys-differ lease-too-short claim-reset answered-twice",
		},
		{
			Name: plan.FaultSameInstance, Summary: "both requests go to one instance",
			Plan: plan.SameInstance, play: playSameInstance,
		},
		{
			Name: plan.FaultLockLost, Summary: "the lock is lost, and a second request runs",
			Plan: plan.LockLost, play: playLockLost,
			typical: "release-without-owner-check marker-lost",
		},
		{
			Name: plan.FaultWebhookRace, Summary: "a webhook arrives while the request is held",
			Plan: plan.WebhookRace, play: playRace,
		},
		{
			Name: plan.FaultWebhookTwice, Summary: "a webhook arrives twice",
			Plan: plan.WebhookTwice, play: playWebhookTwice,
		},
		{Name: plan.FaultLockLost, Plan: plan.ReleaseAfterLoss, play: playLockLost},
		{
			Name: plan.FaultBurst, Summary: "several requests run at once, and none is held",
			Plan: plan.Burst, play: playBurst,
		},
		{
			Name: "reply-lost", Summary: "a step takes effect, but its reply is lost",
			Plan: plan.Interrupting(plan.ReplyLost), play: playReplyLost,
			typical: "own-key-taken-for-duplicate",
		},
		{
			Name: plan.FaultDecline, Summary: "a card is declined, and another is tried",
			Plan: plan.Decline, play: playDecline,
			aftermath: aftermath{retryWith: otherCard},
			typical:   "key-reused-after-decline decline-ignored decline-is-final",
		},
		{
			Name: "intent-canceled", Summary: "a card is declined, and its intent is canceled",
			Plan: plan.IntentCanceled, play: playIntentCanceled,
			aftermath: aftermath{retryWith: otherCard},
		},
		{
			Name: "other-card", Summary: "a reply is lost, and another card is tried",
			Plan: plan.Interrupting(plan.OtherCard), play: playReplyLost,
			aftermath: aftermath{minRetries: 3, retryWith: bothCards},
		},
		{
			Name: "3d-secure", Summary: "the customer abandons 3-D Secure",
			Plan: plan.Challenge, play: playChallenge,
		},
		{
			Name: "provider-error", Summary: "the provider answers with status 500",
			Plan: plan.Interrupting(plan.ErrorBefore), play: playErrorBefore,
		},
		{Name: "provider-error", Plan: plan.Interrupting(plan.ErrorAfter), play: playErrorAfter},
		{
			Name: "key-in-use", Summary: "a call is still running when it is retried",
			Plan: plan.Interrupting(plan.KeyInUse), play: playKeyInUse,
		},
		{
			Name: plan.FaultHolderKilled, Summary: "the instance is killed",
			Plan: plan.Interrupting(plan.Kill), play: playKill,
			typical: "lock-never-expires lease-too-long busy-taken-for-done",
		},
		{
			Name: "keys-expired", Summary: "the instance is killed, and the retry takes a day",
			Plan: plan.Interrupting(plan.KeysExpired), play: playKill,
			aftermath: aftermath{keysExpire: true},
		},
		{
			Name: "step-fails", Summary: "one step fails, and the next ones pass",
			Plan: plan.Interrupting(plan.StepFails), play: playStepFails,
			typical: "error-after-commit",
		},
		{
			Name: "unreachable", Summary: "a server becomes unreachable",
			Plan: plan.Interrupting(plan.Unreachable), play: playUnreachable,
			typical: "ignored-redis-error record-needs-redis",
		},
		{
			Name: "hang-up", Summary: "the caller hangs up",
			Plan: plan.Interrupting(plan.HangUp), play: playHangUp,
		},
		{
			Name: "restart", Summary: "the other instance restarts while the first is held",
			Plan: plan.Interrupting(plan.Restart), play: playRestart,
		},
		{
			Name: "slow-step", Summary: "a step takes longer than the lease",
			Plan: plan.SlowStep, play: playSlowStep,
			typical: "lease-ended",
		},
		{
			Name: "planned-failover", Summary: "Redis fails over on request",
			Plan: plan.Interrupting(plan.Failover), play: playPlannedFailover,
			aftermath: aftermath{failedOver: true},
			typical:   "lost-in-failover",
		},
		{
			Name: "crash-disconnected", Summary: "Redis crashes while its replica is disconnected",
			Plan: plan.Interrupting(plan.Crash), play: playCrash,
			aftermath: aftermath{failedOver: true},
		},
		{Name: plan.FaultRace, Plan: plan.SecondRound(plan.FaultRace), play: playRace},
		{Name: plan.FaultWebhookRace, Plan: plan.SecondRound(plan.FaultWebhookRace), play: playRace},
		{Name: plan.FaultWebhookTwice, Plan: plan.SecondRound(plan.FaultWebhookTwice), play: playWebhookTwice},
	}
}

// Shows reports whether name is that of the fault, or of a cause that is typical of any of its rounds.
func (f Fault) Shows(name string) bool {
	return name == f.Name || slices.ContainsFunc(Faults(), func(round Fault) bool {
		return round.Name == f.Name && slices.Contains(strings.Fields(round.typical), name)
	})
}
