package schedule

import (
	"context"
	"slices"
	"strings"

	"lockcost/bench/check/internal/provider"
	"lockcost/bench/check/internal/service"
	"lockcost/bench/check/internal/trace"
	"lockcost/bench/check/internal/verdict"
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
	// Omission says why a schedule that is needed cannot be planned. It counts as an inconclusive one.
	Omission string
}

// The names of the faults whose results others build on.
const (
	Repeat       = "repeat"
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
		{lockLost, "", planForeignRelease, playLockLost},
		{"reply-lost", "a step takes effect, but its reply is lost", planReplyLost, playReplyLost},
		{"unreachable", "a server becomes unreachable", planUnreachable, playUnreachable},
		{"hang-up", "the caller hangs up", planHangUp, playHangUp},
		{"decline", "a card is declined, and another is tried", planDecline, playDecline},
		{"other-card", "a reply is lost, and another card is tried", planOtherCard, playOtherCard},
		{"3d-secure", "the customer abandons 3-D Secure", planChallenge, playChallenge},
		{"provider-error", "the provider answers with status 500", planErrorBefore, playCallFault(provider.ErrorBefore)},
		{"provider-error", "", planErrorAfter, playCallFault(provider.ErrorAfter)},
		{"key-in-use", "a call is still running when it is retried", planKeyInUse, playCallFault(provider.Unfinished)},
		{holderKilled, "the instance is killed", planKill, playKill},
		{"keys-expired", "the instance is killed, and the retry takes a day", planKeysExpired, playKeysExpired},
		{"slow-step", "a step takes longer than the lease", planSlowStep, playSlowStep},
		{"planned-failover", "Redis fails over on request", planFailover, playPlannedFailover},
		{"crash-disconnected", "Redis crashes while its replica is disconnected", planFailover, playCrash},
		{race, "", planSecondRound(race), playRace},
		{webhookRace, "", planSecondRound(webhookRace), playRace},
		{webhookTwice, "", planSecondRound(webhookTwice), playWebhookTwice},
	}
}

// typicalCauses lists what a fault is the likeliest to show, besides the cause that has its name.
var typicalCauses = map[string]string{
	Repeat: "not-idempotent",
	race: "no-lock outside-lock released-before-commit released-before-payment ignored-lock lock-not-atomic " +
		"stale-read lock-keys-differ lease-too-short",
	lockLost:           "release-without-owner-check",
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

// Known is what the search has found out so far.
type Known struct {
	service.Description
	Profile *verdict.Profile
	Results []Result
}

// firsts returns the requests that are worth holding. Two buyers make the same steps, so one of them is enough.
func (k Known) firsts() []service.Command {
	steps := k.Profile.Steps
	if slices.EqualFunc(steps[0], steps[1], func(a, b verdict.Step) bool { return a.Position == b.Position }) {
		return k.Commands()[:1]
	}
	return k.Commands()
}

// each returns a schedule for each step to which applies says yes. Its second request is the other one, if the user
// has given two.
func (k Known) each(applies func(Schedule) bool) (all []Schedule) {
	commands := k.Commands()
	for _, first := range k.firsts() {
		for _, step := range k.Profile.Steps[first.Number] {
			if s := (Schedule{First: first, Second: commands[len(commands)-1-first.Number], At: step}); applies(s) {
				all = append(all, s)
			}
		}
	}
	return all
}

func always(Schedule) bool { return true }

// firstRound returns the results of a fault's schedules that hold only one request.
func (k Known) firstRound(fault string) []Result {
	return slices.DeleteFunc(slices.Clone(k.Results), func(r Result) bool { return r.Fault != fault || r.Until != nil })
}

// survivesRace reports whether no plain race at the schedule's step has failed. If one has, a fault on top of it would
// show the same bug again.
func (k Known) survivesRace(s Schedule) bool { return k.survives(race, s) }

// survives reports whether a fault has done no harm at the schedule's step.
func (k Known) survives(fault string, s Schedule) bool {
	return !slices.ContainsFunc(k.firstRound(fault), func(r Result) bool {
		return r.Harm != "" && r.First == s.First && r.Second == s.Second && r.At.Position == s.At.Position
	})
}

// Superseded reports whether a schedule has become needless since it was planned.
func (k Known) Superseded(f Fault, s Schedule) bool {
	if f.Name == sameInstance { // it is not known which request has made a step, so the cause would be less precise
		return k.raceFails()
	}
	if s.Until != nil && k.Profile.Long() && slices.Contains([]string{race, webhookRace, webhookTwice}, f.Name) &&
		slices.ContainsFunc(k.Results, func(r Result) bool { return r.Fault == f.Name && k.equivalent(r, s) }) {
		return true
	}
	if f.Name == webhookTwice { // every schedule fails if the first does, which needs no concurrency
		return slices.ContainsFunc(k.Results, func(r Result) bool {
			return r.Fault == webhookTwice && r.Harm != "" && r.Second.Delivery == provider.Backward
		})
	}
	return f.Name == lockLost && !k.survivesRace(s)
}

const raceFails = "a race fails even without this fault"

func (k Known) raceFails() bool {
	return slices.ContainsFunc(k.Results, func(r Result) bool { return r.Fault == race && r.Harm != "" })
}

// critical returns the schedule in which a lost lock has done harm. If none has, it returns the one that holds the
// first request before its first write under the lock. ok is false if there is no such step.
func (k Known) critical() (_ Schedule, ok bool) {
	for _, r := range k.firstRound(lockLost) {
		// At a Redis command, the client would notice a failover, or give up on a slow step.
		if r.Harm != "" && r.At.Event.Step.Server != trace.Redis {
			return r.Schedule, true
		}
	}
	writes := k.each(func(s Schedule) bool {
		before := k.Profile.Steps[s.First.Number]
		before = before[:slices.IndexFunc(before, func(step verdict.Step) bool { return step.Position == s.At.Position })]
		guarded := slices.ContainsFunc(before, func(step verdict.Step) bool {
			return step.Acquires || k.Profile.Locks == nil && step.Event.Step.Server == trace.Redis && step.Event.Durable()
		})
		return guarded && s.At.Event.Changed() && !k.Profile.OnLock(s.At)
	})
	if len(writes) == 0 {
		return Schedule{}, false
	}
	return writes[0], true
}

func planRepeat(k Known) (p Plan) {
	if k.Repeatable {
		return Plan{Obstacle: "the request is repeatable"}
	}
	for _, c := range k.firsts() {
		p.Schedules = append(p.Schedules, Schedule{First: c})
	}
	return p
}

func planRace(k Known) Plan {
	all := k.each(always)
	for _, s := range slices.Clone(all) {
		if s.Second != s.First { // a double click is still possible
			s.Second = s.First
			all = append(all, s)
		}
	}
	p := Plan{Schedules: all}
	if k.Profile.PollerWrite != "" {
		p.Omission = "a poller does a part of the work with a statement that it also sends when idle, and that lockcost " +
			"cannot hold: " + k.Profile.PollerWrite + ". Check one pass of the poller as a job, without --start"
	}
	return p
}

func planSameInstance(k Known) Plan {
	if k.Start == "" {
		return Plan{Obstacle: "each request is a process of its own"}
	}
	if k.raceFails() {
		return Plan{Obstacle: raceFails}
	}
	return Plan{Schedules: k.each(always)}
}

func planLockLost(k Known) Plan {
	all := k.each(func(s Schedule) bool { return s.At.Locked && k.survivesRace(s) })
	if k.each(func(s Schedule) bool { return s.At.Locked }) == nil {
		return Plan{Obstacle: "the request takes and releases no lock in Redis"}
	}
	if all == nil {
		return Plan{Obstacle: raceFails}
	}
	return Plan{Schedules: all}
}

// planForeignRelease lets the first request finish while the second holds the lock, so that a release that does not
// check the owner shows.
func planForeignRelease(k Known) Plan {
	for _, r := range k.firstRound(lockLost) {
		if r.Run.Doubt != "" {
			continue
		}
		if steps := k.overtaking(r); slices.ContainsFunc(steps, func(s verdict.Step) bool { return s.Locked }) {
			r.Schedule.Until = &steps[slices.IndexFunc(steps, func(s verdict.Step) bool { return s.Locked })]
			return Plan{Schedules: []Schedule{r.Schedule}}
		}
	}
	return Plan{}
}

func planReplyLost(k Known) Plan {
	// For a step that leaves nothing behind, a lost reply is the same as an unreachable server.
	return Plan{Schedules: append(k.each(persists), k.eachWebhookStep(persists)...)}
}

func persists(s Schedule) bool { return s.At.Event.MayPersist() }

func planUnreachable(k Known) Plan {
	all := k.each(always)
	critical, ok := k.critical()
	for i, s := range all {
		if ok && s.At.Acquires && s.First == critical.First && k.survivesRace(critical) {
			all[i].Until = &critical.At
		}
	}
	return Plan{Schedules: append(all, k.eachWebhookStep(always)...)}
}

func planHangUp(k Known) Plan {
	switch {
	case k.Start == "":
		return Plan{Obstacle: "the request has no caller"}
	case k.Profile.Asynchronous:
		return Plan{Obstacle: "the service answers before it does the work"}
	}
	return Plan{Schedules: k.each(func(s Schedule) bool { return !s.At.Late })}
}

func planKill(k Known) Plan {
	p := Plan{Schedules: append(k.each(persists), k.eachWebhookStep(persists)...)}
	if k.Profile.Asynchronous && k.Recovery == 0 {
		p.Obstacle = "the service works in the background, and may run the job again much later. " + verdict.SetRecovery
	}
	return p
}

func planSlowStep(k Known) Plan {
	lost := k.firstRound(lockLost)
	s, ok := k.critical()
	switch lease := longestLease(k.Profile); {
	case lease == 0 || !ok:
		return Plan{Obstacle: "the request takes no lock with a lease in Redis"}
	case len(lost) > 0 && !slices.ContainsFunc(lost, func(r Result) bool {
		return r.Result != results.CheckOK && r.Result != results.CheckWarning
	}):
		return Plan{Obstacle: "losing the lock has done no harm at any step"}
	case !k.survivesRace(s):
		return Plan{Obstacle: raceFails}
	case lease > verdict.Patience:
		return Plan{Obstacle: "the lease is longer than a minute"}
	}
	return Plan{Schedules: []Schedule{s}}
}

func planFailover(k Known) Plan {
	writes := k.each(func(s Schedule) bool { return s.At.Event.Step.Server == trace.Redis && s.At.Event.Durable() })
	if writes == nil {
		return Plan{Obstacle: "the request writes nothing to lockcost's Redis"}
	}
	s, ok := k.critical()
	if !ok { // Redis is written last, so it fails over between two requests
		s = Schedule{First: writes[0].First, Second: writes[0].Second}
	}
	if !k.survivesRace(s) {
		return Plan{Obstacle: raceFails}
	}
	return Plan{Schedules: []Schedule{s}}
}
