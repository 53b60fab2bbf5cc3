package schedule

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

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
		{"step-fails", "one step fails, and the next ones pass", interrupting(planStepFails), playStepFails},
		{"unreachable", "a server becomes unreachable", interrupting(planUnreachable), playUnreachable},
		{"hang-up", "the caller hangs up", interrupting(planHangUp), playHangUp},
		{"decline", "a card is declined, and another is tried", planDecline, playDecline},
		{"other-card", "a reply is lost, and another card is tried", interrupting(planOtherCard), playOtherCard},
		{"3d-secure", "the customer abandons 3-D Secure", planChallenge, playChallenge},
		{"provider-error", "the provider answers with status 500", interrupting(planErrorBefore), playErrorBefore},
		{"provider-error", "", interrupting(planErrorAfter), playErrorAfter},
		{"key-in-use", "a call is still running when it is retried", interrupting(planKeyInUse), playKeyInUse},
		{holderKilled, "the instance is killed", interrupting(planKill), playKill},
		{"keys-expired", "the instance is killed, and the retry takes a day", interrupting(planKeysExpired), playKeysExpired},
		{"restart", "the other instance restarts while the first is held", interrupting(planRestart), playRestart},
		{"slow-step", "a step takes longer than the lease", planSlowStep, playSlowStep},
		{"planned-failover", "Redis fails over on request", interrupting(planFailover), playPlannedFailover},
		{"crash-disconnected", "Redis crashes while its replica is disconnected", interrupting(planCrash), playCrash},
		{race, "", planSecondRound(race), playRace},
		{webhookRace, "", planSecondRound(webhookRace), playRace},
		{webhookTwice, "", planSecondRound(webhookTwice), playWebhookTwice},
	}
}

// interrupting wraps the planner of a fault that can leave work undone. If a service works in the background, it may
// resume that work at any time, even during another schedule, and only the user knows until when.
func interrupting(plan func(Known) Plan) func(Known) Plan {
	return func(k Known) Plan {
		p := plan(k)
		if p.Obstacle == "" && p.Schedules != nil && k.Profile.Asynchronous && k.Recovery == 0 {
			p.Obstacle = "the service works in the background, and may run a job again much later. " + verdict.SetRecovery
		}
		return p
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
			s := Schedule{First: first, Second: commands[len(commands)-1-first.Number], At: step}
			if !step.Omitted && applies(s) {
				all = append(all, s)
			}
		}
	}
	return all
}

func always(Schedule) bool { return true }

// intercepted reports whether the step can be kept from its server. A poller's step cannot, because only its reply
// shows that it belongs to the request.
func intercepted(s Schedule) bool { return !s.At.Event.Polled }

// before returns the steps that the first request makes before the one at which the fault strikes.
func (k Known) before(s Schedule) []verdict.Step {
	steps := k.Profile.Steps[s.First.Number]
	return steps[:slices.IndexFunc(steps, func(step verdict.Step) bool { return step.Position == s.At.Position })]
}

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
	if f.Name == Burst {
		return k.burstsSuffice()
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
		if r.Harm != "" && !r.AfterEnd() && r.At.Event.Step.Server != trace.Redis {
			return r.Schedule, true
		}
	}
	writes := k.each(func(s Schedule) bool {
		guarded := slices.ContainsFunc(k.before(s), func(step verdict.Step) bool {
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
	return Plan{Schedules: all}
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

// planLockLost loses the keys at each step at which the request has them, and also afterwards if it leaves one.
func planLockLost(k Known) Plan {
	all := k.each(func(s Schedule) bool { return s.At.Locked })
	if slices.ContainsFunc(k.Profile.Locks, func(l verdict.Lock) bool { return !l.Released }) {
		all = append(all, Schedule{First: k.Commands()[0]})
	}
	if all == nil {
		return Plan{Obstacle: "the request wins no key in Redis"}
	}
	if all = slices.DeleteFunc(all, func(s Schedule) bool { return !k.survivesRace(s) }); len(all) == 0 {
		return Plan{Obstacle: raceFails}
	}
	return Plan{Schedules: all}
}

// planReleaseAfterLoss lets the first request finish while the second holds the lock, so that a release that does not
// check the owner shows.
func planReleaseAfterLoss(k Known) Plan {
	for _, r := range k.firstRound(lockLost) {
		if r.Run.Doubt != "" || r.AfterEnd() {
			continue
		}
		if steps := k.overtaking(r); slices.ContainsFunc(steps, func(s verdict.Step) bool { return s.Locked }) {
			r.Schedule.Until = &steps[slices.IndexFunc(steps, func(s verdict.Step) bool { return s.Locked })]
			return Plan{Schedules: []Schedule{r.Schedule}}
		}
	}
	return Plan{}
}

// everywhere is like each, and includes the steps of the webhooks.
func (k Known) everywhere(applies func(Schedule) bool) []Schedule {
	return append(k.each(applies), k.eachWebhookStep(applies)...)
}

// planReplyLost leaves out the steps that leave nothing behind. For those, a lost reply is the same as a failed step.
func planReplyLost(k Known) Plan {
	return Plan{Schedules: k.everywhere(func(s Schedule) bool { return persists(s) && intercepted(s) })}
}

func persists(s Schedule) bool { return s.At.Event.MayPersist() }

// planStepFails omits calls to the provider. The unreachable fault covers them, because it leaves Redis and the
// database available to the error handler.
func planStepFails(k Known) Plan {
	return Plan{Schedules: k.everywhere(func(s Schedule) bool {
		return s.At.Event.Step.Server != trace.Provider && intercepted(s)
	})}
}

func planUnreachable(k Known) Plan {
	all := k.everywhere(intercepted)
	critical, ok := k.critical()
	for i, s := range all {
		if ok && s.At.Acquires && s.First == critical.First && k.survivesRace(critical) {
			all[i].Until = &critical.At
		}
	}
	return Plan{Schedules: all}
}

func planHangUp(k Known) Plan {
	if k.Start == "" {
		return Plan{Obstacle: "the request has no caller"}
	}
	all := k.each(func(s Schedule) bool { return !s.At.Late })
	if all == nil {
		return Plan{Obstacle: "the caller has its answer before the first step"}
	}
	return Plan{Schedules: all}
}

// planKill kills the instance after each step that leaves something behind, since a kill before the next such step has
// the same effect. The answer is an exception, so the instance is also killed before the first step that follows it.
func planKill(k Known) Plan {
	all := k.everywhere(persists)
	if late := k.each(func(s Schedule) bool { return s.At.Late }); late != nil && intercepted(late[0]) {
		late[0].Before = true
		all = append(all, late[0])
	}
	// A second request that is told "done" without having written anything relies on the first. Unlike a job, it must not.
	for _, r := range k.firstRound(race) {
		if r.Run.Doubt != "" || k.Start == "" || k.Profile.Asynchronous || r.At.Late || r.First != r.Second {
			continue
		}
		if o := overlapOf(r); o.second.Of(trace.Answered).Last().Done && !k.Profile.Writes(trace.Run{Log: o.second}).Any() &&
			!o.second.Where(trace.Event.MovedMoney).Any() && o.first.Any() {
			r.Schedule.Before, r.Schedule.Overlap = true, true
			return Plan{Schedules: append(all, r.Schedule)}
		}
	}
	return Plan{Schedules: all}
}

// planSlowStep outlasts the leases in Redis at one step, because lock-lost has tried the others. A lease elsewhere
// cannot be seen, so it is outlasted at each step at which there may be one.
func planSlowStep(k Known) (p Plan) {
	lease := k.longestLease()
	for _, s := range k.each(k.mayHaveHiddenLease) {
		s.Delay = max(lease, cmp.Or(k.Recovery, defaultRecovery)) + time.Second
		p.Schedules = append(p.Schedules, s)
	}
	// A client that times out may send its step again. Any request but a repeatable one has to survive that anyway.
	for _, s := range k.each(func(s Schedule) bool { return persists(s) && intercepted(s) && !k.Profile.OnLock(s.At) }) {
		if k.Repeatable && !k.Profile.Asynchronous {
			s.SlowReply, s.Delay = true, max(k.Recovery, clientTimeout)+time.Second
			p.Schedules = append(p.Schedules, s)
		}
	}
	lost := k.firstRound(lockLost)
	harmless := func(r Result) bool { return r.Result == results.CheckOK || r.Result == results.CheckWarning }
	switch s, ok := k.critical(); {
	case lease == 0 || !ok:
		p.Obstacle = "the request has no lease of up to a minute, and commits no claim that keeps others out"
	case len(lost) > 0 && !slices.ContainsFunc(lost, func(r Result) bool { return !harmless(r) }):
		p.Obstacle = "losing the lock has done no harm at any step"
	case !k.survivesRace(s):
		p.Obstacle = raceFails
	case !k.mayHaveHiddenLease(s):
		s.Delay = lease + time.Second
		p.Schedules = append(p.Schedules, s)
	}
	if p.Schedules != nil {
		p.Obstacle = ""
	}
	return p
}

// clientTimeout is the longest timeout of a client that is outlasted, unless the recovery is longer.
const clientTimeout = 5 * time.Second

// planRestart applies where a claim has kept the second request out. An instance that starts may clear such claims, in
// the belief that they are its own.
func planRestart(k Known) Plan {
	all := k.each(k.mayHaveHiddenLease)
	if k.Start == "" || all == nil {
		return Plan{}
	}
	return Plan{Schedules: all[:1]}
}

// longestLease returns the longest lease in Redis that is short enough to wait for, or 0.
func (k Known) longestLease() (longest time.Duration) {
	for _, lock := range k.Profile.Locks {
		if lease := verdict.RoundLease(lock.Lease); lease <= verdict.Patience {
			longest = max(longest, lease)
		}
	}
	return longest
}

// mayHaveHiddenLease reports whether a step has an effect, and follows a committed write that may be a claim with an
// expiry time in its value. It is not one if a second request has got as far as this step in spite of it.
func (k Known) mayHaveHiddenLease(s Schedule) bool {
	claims := func(step verdict.Step) bool {
		leased := slices.ContainsFunc(step.Event.Reply.Changes, func(c trace.Change) bool { return c.TTL > 0 })
		sent := step.Event.Step
		// A lock in the database ends with its session, which the server may close while it is idle.
		elsewhere := sent.Kind == trace.Query && sent.Connection != s.At.Event.Step.Connection
		return elsewhere || step.Event.MayPersist() && sent.Server != trace.Provider && !leased
	}
	gotIn := func(r Result) bool {
		return r.First == s.First && r.At.Position == s.At.Position && r.Run.Doubt == "" &&
			overlapOf(r).second.Steps().Like(s.At.Shape).Any()
	}
	return s.At.Event.Changed() && !k.Profile.OnLock(s.At) && slices.ContainsFunc(k.before(s), claims) &&
		k.survivesRace(s) && !slices.ContainsFunc(slices.Concat(k.firstRound(race), k.firstRound(lockLost)), gotIn)
}

// planCrash adds a crash after the request has been answered, when nobody asks again.
func planCrash(k Known) Plan {
	p := planFailover(k)
	if k.writesToRedis() && (p.Schedules == nil || !p.Schedules[0].AfterEnd()) {
		return Plan{Schedules: append(p.Schedules, Schedule{First: k.Commands()[0]})}
	}
	return p
}

func (k Known) writesToRedis() bool {
	return k.each(func(s Schedule) bool { return s.At.Event.Step.Server == trace.Redis && s.At.Event.Durable() }) != nil
}

func planFailover(k Known) Plan {
	if !k.writesToRedis() {
		return Plan{Obstacle: "the request writes nothing to lockcost's Redis"}
	}
	s, ok := k.critical()
	if !ok { // Redis is written last, so it fails over between two requests
		s = Schedule{First: k.Commands()[0]}
	}
	if !k.survivesRace(s) {
		return Plan{Obstacle: raceFails}
	}
	return Plan{Schedules: []Schedule{s}}
}
