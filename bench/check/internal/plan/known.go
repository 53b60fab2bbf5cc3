package plan

import (
	"slices"

	"lockcost/bench/check/internal/provider"
	"lockcost/bench/check/internal/service"
	"lockcost/bench/check/internal/trace"
	"lockcost/bench/check/internal/verdict"
)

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
func intercepted(s Schedule) bool { return !s.At.Event.Polled() }

// before returns the steps that the first request makes before the one at which the fault strikes.
func (k Known) before(s Schedule) []verdict.Step {
	steps := k.Profile.Steps[s.First.Number]
	return steps[:slices.IndexFunc(steps, func(step verdict.Step) bool { return step.Position == s.At.Position })]
}

// firstRound returns the results of a fault's schedules that hold only one request, and lose no lock in the database.
func (k Known) firstRound(fault string) []Result {
	return slices.DeleteFunc(slices.Clone(k.Results), func(r Result) bool {
		return r.Fault != fault || r.Until != nil || r.InDatabase
	})
}

// survivesRace reports whether no plain race at the schedule's step has failed. If one has, a fault on top of it would
// show the same bug again.
func (k Known) survivesRace(s Schedule) bool { return k.survives(FaultRace, s) }

// survives reports whether a fault has done no harm at the schedule's step.
func (k Known) survives(fault string, s Schedule) bool {
	return !slices.ContainsFunc(k.firstRound(fault), func(r Result) bool {
		return r.Harm != "" && r.First == s.First && r.Second == s.Second && r.At.Position == s.At.Position
	})
}

// Superseded reports whether a schedule has become needless since it was planned.
func (k Known) Superseded(fault string, s Schedule) bool {
	if fault == FaultSameInstance { // it is not known which request has made a step, so the cause would be less precise
		return k.raceFails()
	}
	if fault == FaultBurst {
		return k.burstsSuffice()
	}
	if s.Until != nil && k.Profile.Long() &&
		slices.Contains([]string{FaultRace, FaultWebhookRace, FaultWebhookTwice}, fault) &&
		slices.ContainsFunc(k.Results, func(r Result) bool { return r.Fault == fault && k.equivalent(r, s) }) {
		return true
	}
	if fault == FaultWebhookTwice { // every schedule fails if the first does, which needs no concurrency
		return slices.ContainsFunc(k.Results, func(r Result) bool {
			return r.Fault == FaultWebhookTwice && r.Harm != "" && r.Second.Delivery == provider.Backward
		})
	}
	return fault == FaultLockLost && !k.survivesRace(s)
}

const raceFails = "a race fails even without this fault"

func (k Known) raceFails() bool {
	return slices.ContainsFunc(k.Results, func(r Result) bool { return r.Fault == FaultRace && r.Harm != "" })
}

// critical returns the schedule in which a lost lock has done harm. If none has, it returns the one that holds the
// first request before its first write under the lock. ok is false if there is no such step.
func (k Known) critical() (_ Schedule, ok bool) {
	for _, r := range k.firstRound(FaultLockLost) {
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

// everywhere is like each, and includes the steps of the webhooks.
func (k Known) everywhere(applies func(Schedule) bool) []Schedule {
	return append(k.each(applies), k.eachWebhookStep(applies)...)
}

func persists(s Schedule) bool { return s.At.Event.MayPersist() }
