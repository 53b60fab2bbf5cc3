package schedule

import (
	"cmp"
	"slices"
	"time"

	"lockcost/bench/check/internal/trace"
	"lockcost/bench/check/internal/verdict"
	"lockcost/results"
)

// This file chooses the steps at which each fault strikes, and play.go makes it happen.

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

// planReplyLost leaves out the steps that leave nothing behind. For those, a lost reply is the same as a failed step.
func planReplyLost(k Known) Plan {
	return Plan{Schedules: k.everywhere(func(s Schedule) bool { return persists(s) && intercepted(s) })}
}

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
