package schedule

import (
	"cmp"
	"context"
	"errors"
	"time"

	"lockcost/bench/check/internal/trace"
	"lockcost/bench/check/internal/verdict"
	"lockcost/env/poll"
	"lockcost/results/units"
)

func playRepeat(ctx context.Context, t *trial, s Schedule) error {
	t.send(t.A, s.First, false)
	if err := t.awaitIdle(ctx, 0); err != nil {
		return err
	}
	t.send(t.B, s.First, false)
	t.noRetry = true
	return nil
}

func playRace(ctx context.Context, t *trial, s Schedule) error {
	b, first, err := t.reach(ctx, s, false)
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
	if err != nil || second == nil {
		return err
	}
	if !t.reached(second) {
		// With several locks in the order of random IDs, the same step can come before or after the first of them.
		if t.profile.Refused(t.run().Log.By(r.number).Steps().Last(), t.id) {
			return nil
		}
		return doubtf("the second request did not get to %s", s.Until.Event.Step.Text)
	}
	t.release(b)
	return t.awaitStop(ctx, first, silentAfter)
}

// playSameInstance needs no proof that the second request has arrived, because a mutex or a single thread may rightly
// keep it from making any step.
func playSameInstance(ctx context.Context, t *trial, s Schedule) error {
	b, _, err := t.reach(ctx, s, false)
	if err != nil {
		return err
	}
	return t.awaitStop(ctx, t.send(b.instance, s.Second, false), 2*blockedAfter)
}

func playLockLost(ctx context.Context, t *trial, s Schedule) error {
	b, first, err := t.reach(ctx, s, false)
	if err != nil {
		return err
	}
	if err := t.remove(ctx, t.locks(), trace.Lost); err != nil {
		return err
	}
	// Of several locks that are taken in the order of random IDs, any can be the first.
	// A step of another thread may also come after the release, so that there is no lock to lose.
	if !t.run().Log.Of(trace.Lost, trace.Expired).Any() && !s.At.Acquires && !t.profile.Released(t.run()) {
		return doubtf("the request held no lock before %s", s.At.Event.Step.Text)
	}
	return t.overtake(ctx, s, b, first)
}

// backgroundRetry is how long lockcost waits for a service to repeat a failed payment by itself. Without that wait,
// the payment would be counted for the next trial.
const backgroundRetry = 1500 * time.Millisecond

func (t *trial) expectBackgroundRetry(s Schedule) {
	if s.At.Event.MovedMoney() {
		t.linger = cmp.Or(t.Recovery, backgroundRetry)
	}
}

func playReplyLost(ctx context.Context, t *trial, s Schedule) error {
	b, r, err := t.reach(ctx, s, false)
	if err != nil {
		return err
	}
	// A Redis client sends a command again, and what it then finds is the point. Stripe's libraries hide a few lost
	// replies by themselves, so there the point is what the service does when they give up.
	replies := 1
	if s.At.Event.Step.Server == trace.Provider {
		replies = 10
	}
	t.expectBackgroundRetry(s)
	t.disrupt(disruption{instance: b.instance, lostShape: s.At.Shape, lostReplies: replies})
	t.release(b)
	if err := t.await(ctx, "the request did not end", func() bool { return t.finished(r) }); err != nil {
		return err
	}
	if !t.run().Log.Where(func(e trace.Event) bool { return e.ReplyLost }).Any() {
		return doubtf("the server did not reply to %s", s.At.Event.Step.Text)
	}
	return nil
}

// playUnreachable keeps a server away from one instance until the request has decided what to do without it. If it goes
// on without its lock, a second request meets it.
func playUnreachable(ctx context.Context, t *trial, s Schedule) error {
	b, r, err := t.reach(ctx, s, false)
	if err != nil {
		return err
	}
	t.expectBackgroundRetry(s)
	// A client such as ioredis gives up only if it cannot reconnect. It may then take a while to try again.
	server := s.At.Event.Step.Server
	t.disrupt(disruption{instance: b.instance, unreachable: server, refuses: server == trace.Redis})
	t.stale = t.stale || server == trace.Redis
	unlocked := new(breakpoint) // never reached, unless the schedule names a step
	if s.Until != nil {
		unlocked = t.breakAt(breakpoint{Position: s.Until.Position, except: t.Other(b.instance)})
	}
	t.release(b)
	decided := func() bool { return unlocked.instance != nil || t.finished(r) }
	err = t.await(ctx, "the client, which may need a timeout for its commands, did not give up", decided)
	if t.reached(unlocked) {
		_, err = t.contend(ctx, t.Other(b.instance), s.Second)
	}
	return err
}

// playHangUp judges the outcome without a retry, because a caller that has hung up may never come back.
func playHangUp(ctx context.Context, t *trial, s Schedule) error {
	const notice = 100 * time.Millisecond // for the service to see that the connection is closed
	_, r, err := t.reach(ctx, s, false)
	if err != nil {
		return err
	}
	t.noRetry = true
	t.record(trace.Event{Kind: trace.HungUp})
	r.cancel()
	if err := t.await(ctx, "the command of the request did not end", func() bool { return r.answered }); err != nil {
		return err
	}
	if err := poll.Sleep(ctx, notice); err != nil {
		return err
	}
	// No answer will tell when the request is over. Its last step does, unless it ends early.
	t.endFaults()
	steps := t.profile.Steps[s.First.Number]
	last := steps[len(steps)-1]
	return t.await(ctx, "the service did not become idle", func() bool {
		return len(t.log.Like(last.Shape)) >= last.Occurrence || t.quiet(max(2*blockedAfter, 3*t.longestGap))
	})
}

func playKill(ctx context.Context, t *trial, s Schedule) error {
	b, r, err := t.reach(ctx, s, true)
	if err != nil {
		return err
	}
	t.killed = b.instance
	if t.profile.Asynchronous {
		t.linger = t.Recovery // a queue may hand out the job again even if its work is done
	}
	t.record(trace.Event{Kind: trace.Killed, Instance: b.instance.Name, Request: r.number})
	if t.Start == "" {
		r.cancel()
		t.commands.Wait()
	}
	b.instance.Kill()
	t.release(b)
	const closing = 3 * time.Second
	if !t.wait(ctx, closing, b.instance.Disconnected) {
		return doubtf("SIGKILL did not close the connections of %s. Is the service a child of --start?", b.instance.Name)
	}
	return nil
}

func longestLease(p *verdict.Profile) (lease time.Duration) {
	for _, lock := range p.Locks {
		lease = max(lease, verdict.RoundLease(lock.Lease))
	}
	return lease
}

// playSlowStep really waits, so that the holder has time to renew its lease, and the second request has time to give
// up on the lock.
func playSlowStep(ctx context.Context, t *trial, s Schedule) error {
	b, _, err := t.reach(ctx, s, false)
	if err != nil {
		return err
	}
	delay := longestLease(&t.profile) + time.Second
	end := time.Now().Add(delay)
	t.record(trace.Event{Kind: trace.Slow, Instance: b.instance.Name, Text: "waits for " + units.Lease(int64(delay))})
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
	r := t.send(t.A, s.First, false)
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
	r := t.send(t.A, s.First, false)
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
	t.note("Clients are sent to the new primary")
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
	other := t.B
	if t.reached(b) {
		other = t.Other(b.instance)
	} else if first.err != nil {
		if t.run().Log.To(trace.Redis).Where(trace.Event.Durable).Any() {
			return nil // the service refuses to work with a lock that no replica has
		}
		return doubtf("the request failed before it had written to Redis")
	}
	for deadline := time.Now().Add(t.Timeout); time.Now().Before(deadline); {
		r, err := t.contend(ctx, other, s.Second)
		if err != nil && !errors.As(err, new(doubt)) {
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
	return doubt{other.Name + " did not reach the new primary within " + t.Timeout.String() + " (--timeout)", true}
}
