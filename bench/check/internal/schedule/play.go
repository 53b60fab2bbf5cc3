package schedule

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"lockcost/bench/check/internal/trace"
	"lockcost/bench/check/internal/verdict"
	"lockcost/env/poll"
	"lockcost/results/units"
)

func playRepeat(ctx context.Context, t *trial, s Schedule) error {
	t.send(t.A, s.First)
	if err := t.awaitIdle(ctx, 0); err != nil {
		return err
	}
	t.send(t.B, s.First)
	return nil
}

func playRace(ctx context.Context, t *trial, s Schedule) error {
	b, first, err := t.sendAndHold(ctx, s, false)
	if err != nil {
		return err
	}
	return t.overtake(ctx, s, b, first)
}

// overtake runs the second request while the first is held at b. If the schedule holds the second too, the first then
// goes on alone.
func (t *trial) overtake(ctx context.Context, s Schedule, b *breakpoint, first *request) error {
	var second *breakpoint
	if s.Until != nil {
		second = t.breakAt(breakpoint{Position: s.Until.Position})
	}
	r, err := t.contend(ctx, t.Other(b.instance), s.Second)
	if err != nil {
		return err
	}
	// A job that stays in the queue counts as kept out, but only if a worker was there to take it.
	if death := r.instance.Death(); death != "" && !t.servedBy(r.instance) {
		return unplannedf("%s, so no second worker has met the first. If it exits by design, run it in a loop in --start",
			death)
	}
	if second == nil {
		return t.tryAgain(ctx, s, r, silentAfter)
	}
	if !t.reached(second) {
		// With several locks in the order of random IDs, the same step can come before or after the first of them.
		if t.now(func() bool { return t.refusedByLock(t.log.By(r.number).Steps().Last()) }) {
			return nil
		}
		return unplannedf("the second request did not get to %s", s.Until.Event.Step.Text)
	}
	t.release(b)
	return t.awaitStop(ctx, first, silentAfter)
}

// tryAgain repeats the second request while the first is still held, if it has been kept out. On its way out, it may
// have removed what has kept it out.
func (t *trial) tryAgain(ctx context.Context, s Schedule, r *request, silence time.Duration) error {
	keptOut := t.now(func() bool {
		gotIn := t.log.Steps().By(r.number).Like(s.At.Shape).Any()
		return r.answered && (r.err != nil || !t.Repeatable && !gotIn && !t.profile.Asynchronous)
	})
	if !keptOut {
		return nil
	}
	return t.awaitStop(ctx, t.send(r.instance, r.command), silence)
}

// playSameInstance needs no proof that the second request has arrived, because a mutex or a single thread may rightly
// keep it from making any step.
func playSameInstance(ctx context.Context, t *trial, s Schedule) error {
	b, _, err := t.sendAndHold(ctx, s, false)
	if err != nil {
		return err
	}
	r := t.send(b.instance, s.Second)
	if err := t.awaitStop(ctx, r, 2*blockedAfter); err != nil {
		return err
	}
	return t.tryAgain(ctx, s, r, 2*blockedAfter)
}

func playLockLost(ctx context.Context, t *trial, s Schedule) error {
	if s.AfterEnd() { // the closing request finds the key missing
		t.send(t.A, s.First)
		if err := t.awaitIdle(ctx, 0); err != nil {
			return err
		}
		return t.loseClaims(ctx)
	}
	b, first, err := t.sendAndHold(ctx, s, false)
	if err != nil {
		return err
	}
	if err := t.loseClaims(ctx); err != nil {
		return err
	}
	// Of several locks that are taken in the order of random IDs, any can be the first.
	// A step of another thread may also come after the release, so that there is no lock to lose.
	if !t.run().Log.Of(trace.Lost, trace.Expired).Any() && !s.At.Acquires && !t.profile.Released(t.run()) {
		return unplannedf("the request held no lock before %s", s.At.Event.Step.Text)
	}
	return t.overtake(ctx, s, b, first)
}

func playReplyLost(ctx context.Context, t *trial, s Schedule) error {
	b, _, err := t.sendAndHold(ctx, s, false)
	if err != nil {
		return err
	}
	// A Redis client sends a command again, and what it then finds is the point. Stripe's libraries hide a few lost
	// replies by themselves, so there the point is what the service does when they give up.
	replies := 1
	if s.At.Event.Step.Server == trace.Provider {
		replies = 10
	}
	t.disrupt(disruption{instance: b.instance, lostShape: s.At.Shape, lostReplies: replies})
	t.release(b)
	if err := t.awaitIdle(ctx, 0); err != nil {
		return err
	}
	if !t.run().Log.Where(func(e trace.Event) bool { return e.ReplyLost }).Any() {
		return unplannedf("the server did not reply to %s", s.At.Event.Step.Text)
	}
	return nil
}

// playStepFails answers one step with an error. The steps after it pass, so that the service's error handler runs.
func playStepFails(ctx context.Context, t *trial, s Schedule) error {
	b, _, err := t.sendAndHold(ctx, s, false)
	if err != nil {
		return err
	}
	t.disrupt(disruption{instance: b.instance, failedShape: s.At.Shape})
	t.release(b)
	return t.awaitIdle(ctx, 0)
}

// playUnreachable keeps a server away from one instance until the request has decided what to do without it. If it goes
// on without its lock, a second request meets it. If it waits instead, the outage ends.
func playUnreachable(ctx context.Context, t *trial, s Schedule) error {
	b, r, err := t.sendAndHold(ctx, s, false)
	if err != nil {
		return err
	}
	// A client such as ioredis gives up only if it cannot reconnect. It may then take a while to try again.
	server := s.At.Event.Step.Server
	t.disrupt(disruption{instance: b.instance, unreachable: server, refuses: server == trace.Redis})
	t.stale[b.instance] = t.stale[b.instance] || server == trace.Redis
	unlocked := new(breakpoint) // never reached, unless the schedule names a step
	if s.Until != nil {
		unlocked = t.breakAt(breakpoint{Position: s.Until.Position, except: t.Other(b.instance)})
	}
	t.release(b)
	outage, patient := t.Timeout, slices.Contains(t.Profile.Patient, server)
	if patient {
		outage = min(outage, time.Second+t.profile.Settle)
	}
	if !t.wait(ctx, outage, func() bool { return unlocked.instance != nil || t.finished(r) }) && !patient {
		t.Profile.Patient = append(slices.Clip(t.Profile.Patient), server)
	}
	if t.reached(unlocked) {
		_, err = t.contend(ctx, t.Other(b.instance), s.Second)
	}
	return err
}

// playHangUp judges the outcome without a retry, because a caller that has hung up may never come back.
func playHangUp(ctx context.Context, t *trial, s Schedule) error {
	const notice = 100 * time.Millisecond // for the service to see that the connection is closed
	_, r, err := t.sendAndHold(ctx, s, false)
	if err != nil {
		return err
	}
	if t.now(func() bool { return r.answered }) {
		return nil // the step is a worker's, and nobody is left to hang up
	}
	t.record(trace.Event{Kind: trace.HungUp})
	r.cancel()
	if err := t.await(ctx, "the command of the request did not end", func() bool { return r.answered }); err != nil {
		return err
	}
	if err := poll.Sleep(ctx, notice); err != nil {
		return err
	}
	// Without a caller there is no answer to wait for, so wait for the last step, or for the service to be idle.
	t.endFaults()
	steps := t.profile.Steps[s.First.Number]
	last := steps[len(steps)-1]
	return t.await(ctx, "the service did not become idle", func() bool {
		return len(t.log.Like(last.Shape)) >= last.Occurrence || t.quiet(max(2*blockedAfter, 3*t.profile.LongestGap))
	})
}

// answerAwaits reports whether Learn has seen that the answer waits for the schedule's step, or for a later one.
func (t *trial) answerAwaits(s Schedule) bool {
	steps := t.profile.Steps[s.First.Number]
	at := slices.IndexFunc(steps, func(step verdict.Step) bool { return step.Position == s.At.Position })
	return !t.profile.Asynchronous && !s.At.Late && slices.ContainsFunc(steps[at:], func(step verdict.Step) bool {
		return step.Event.Durable() && !step.Late && !t.profile.OnLock(step)
	})
}

func playKill(ctx context.Context, t *trial, s Schedule) error {
	b, r, err := t.sendAndHold(ctx, s, persists(s) && !s.Before)
	if err != nil {
		return err
	}
	if s.Overlap {
		if _, err := t.contend(ctx, t.Other(b.instance), s.Second); err != nil {
			return err
		}
	}
	if s.At.Late { // otherwise chance would decide whether the caller has its answer
		t.wait(ctx, silentAfter, func() bool { return r.answered })
	}
	t.killed = b.instance
	awaited := t.answerAwaits(s) && t.now(func() bool { return !r.answered })
	t.disrupt(disruption{instance: b.instance, dead: true}) // first, because it takes a moment to kill all its processes
	t.record(trace.Event{Kind: trace.Killed, Instance: b.instance.Name, Request: r.number})
	if t.Start == "" {
		r.cancel()
		t.commands.Wait()
	}
	b.instance.Kill()
	t.release(b)
	const closing = 3 * time.Second
	if !t.wait(ctx, closing, b.instance.Disconnected) {
		return unplannedf("SIGKILL did not close the connections of %s. Is the service a child of --start?", b.instance.Name)
	}
	if awaited && t.wait(ctx, closing, func() bool { return r.answered }) && r.err == nil {
		return unplanned{void: true, reason: "the command of " + s.First.Flag + " has exited with status 0, although its " +
			"instance was killed before it could answer. It must fail unless it gets an answer"}
	}
	return nil
}

func playRestart(ctx context.Context, t *trial, s Schedule) error {
	b, first, err := t.sendAndHold(ctx, s, false)
	if err != nil {
		return err
	}
	t.Other(b.instance).Kill()
	if _, err := t.restartInstances(ctx); err != nil {
		return err
	}
	t.wait(ctx, t.Timeout, func() bool { return t.quiet(minLateSettle) })
	return t.overtake(ctx, s, b, first)
}

// playSlowStep really waits, so that the holder has time to renew its lease, and the second request has time to give
// up on the lock.
func playSlowStep(ctx context.Context, t *trial, s Schedule) error {
	b, first, err := t.sendAndHold(ctx, s, s.SlowReply)
	if err != nil {
		return err
	}
	end := time.Now().Add(s.Delay)
	t.record(trace.Event{Kind: trace.Slow, Instance: b.instance.Name, Text: "waits for " + units.Lease(int64(s.Delay))})
	if s.SlowReply {
		t.wait(ctx, s.Delay, func() bool { return first.answered })
		return nil
	}
	other := t.Other(b.instance)
	second, err := t.contend(ctx, other, s.Second)
	if err = cmp.Or(err, poll.Sleep(ctx, time.Until(end))); err != nil {
		return err
	}
	t.Redis.Sync()
	if t.now(func() bool { return second.answered && (second.err != nil || !t.Repeatable) }) {
		_, err = t.contend(ctx, other, s.Second)
		return err
	}
	return t.awaitStop(ctx, second, silentAfter)
}

// playPlannedFailover sends the first request at the moment when the replica is already promoted, but clients still use
// the old primary. With Sentinel, that state lasts about a second.
func playPlannedFailover(ctx context.Context, t *trial, s Schedule) error {
	t.failedOver = true
	if err := cmp.Or(t.Redis.AwaitReplica(ctx), t.Redis.Promote(ctx)); err != nil {
		return err
	}
	t.note("The replica is promoted, but clients still use the old primary")
	b := t.breakAt(breakpoint{Position: s.At.Position})
	r := t.send(t.A, s.First)
	decided := func() bool { return b.instance != nil || t.finished(r) }
	// Wait for more than the first attempt at the lock. Redisson's first attempt fails because no replica acknowledges
	// it, but Redisson then stops waiting for the replica. The wait is short, because Sentinel demotes the replica again
	// unless the failover is completed soon.
	t.wait(ctx, 5*time.Second, decided)
	if err := t.Redis.Announce(ctx); err != nil {
		return err
	}
	undecided := t.await(ctx, "the request did not get to its step", decided)
	if err := cmp.Or(t.completeFailover(ctx), undecided); err != nil {
		return err
	}
	return t.contendAfterFailover(ctx, s, b, r)
}

// playCrash lets the service take the lock while the replica is disconnected, and then kills the primary. A client that
// waits only for the replicas that are connected, as Redisson does, is not protected from this.
func playCrash(ctx context.Context, t *trial, s Schedule) error {
	t.failedOver = true
	if err := cmp.Or(t.Redis.AwaitReplica(ctx), t.Redis.Disconnect(ctx)); err != nil {
		return err
	}
	t.note("The replica is disconnected")
	b := t.breakAt(breakpoint{Position: s.At.Position})
	r := t.send(t.A, s.First)
	err := t.await(ctx, "the request did not get to its step", func() bool { return b.instance != nil || t.finished(r) })
	if err != nil {
		return err
	}
	if err := t.Redis.Kill(); err != nil {
		return err
	}
	t.note("The primary crashes")
	if err := t.Redis.Announce(ctx); err != nil {
		return err
	}
	if err := t.completeFailover(ctx); err != nil {
		return err
	}
	return t.contendAfterFailover(ctx, s, b, r)
}

// completeFailover moves the clients to the new primary, and logs each key that it does not have.
func (t *trial) completeFailover(ctx context.Context) error {
	if err := t.Redis.CompleteFailover(ctx); err != nil {
		return err
	}
	t.record(trace.Event{Kind: trace.Promoted})
	for _, c := range t.run().Log.Keys() {
		exists, err := t.Redis.Exists(ctx, c.Key)
		if err != nil {
			return err
		}
		if !exists {
			t.record(trace.Event{Kind: trace.FailedOver, Key: c.Key})
		}
	}
	return nil
}

// contendAfterFailover repeats the second request until it has reached the new primary. One that fails because its
// instance has not reconnected yet proves nothing.
func (t *trial) contendAfterFailover(ctx context.Context, s Schedule, b *breakpoint, first *request) error {
	switch {
	case t.reached(b):
	case t.now(func() bool { return first.err == nil }):
		return nil // a caller that was told "done" does not ask again, so its work must have survived
	case t.run().Log.To(trace.Redis).Where(trace.Event.Durable).Any():
		return nil // the service refuses to work with a lock that no replica has
	default:
		return unplannedf("the request failed before it had written to Redis")
	}
	other := t.Other(b.instance)
	for deadline := time.Now().Add(t.Timeout); time.Now().Before(deadline); {
		r, err := t.contend(ctx, other, s.Second)
		if err != nil && !errors.As(err, new(unplanned)) {
			return err
		}
		reconnected := func() bool {
			commands := t.log.By(r.number).Steps().To(trace.Redis)
			return commands.Where(func(e trace.Event) bool { return e.Reply.Error == "" }).Any()
		}
		t.wait(ctx, time.Until(deadline), func() bool { return r.answered || reconnected() })
		if t.now(func() bool { return reconnected() || r.answered && r.err == nil }) {
			return t.awaitStop(ctx, r, silentAfter)
		}
		if err := poll.Sleep(ctx, retryInterval); err != nil {
			return err
		}
	}
	return timedOutf("%s did not reach the new primary within %v (--timeout)", other.Name, t.Timeout)
}
