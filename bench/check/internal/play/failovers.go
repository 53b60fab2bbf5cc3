package play

import (
	"cmp"
	"context"
	"errors"
	"time"

	"lockcost/bench/check/internal/plan"
	"lockcost/bench/check/internal/trace"
	"lockcost/bench/check/internal/trial"
	"lockcost/env/poll"
)

// playPlannedFailover sends the first request at the moment when the replica is already promoted, but clients still use
// the old primary. With Sentinel, that state lasts about a second.
func playPlannedFailover(ctx context.Context, t *trial.Trial, s plan.Schedule) error {
	if err := cmp.Or(t.Service.Redis.AwaitReplica(ctx), t.Service.Redis.Promote(ctx)); err != nil {
		return err
	}
	t.Note("The replica is promoted, but clients still use the old primary")
	b := t.BreakAt(trial.Breakpoint{Position: s.At.Position})
	r := t.Send(t.A, s.First)
	decided := func() bool { return b.Reached() || t.Finished(r) }
	// Wait for more than the first attempt at the lock. Redisson's first attempt fails because no replica acknowledges
	// it, but Redisson then stops waiting for the replica. The wait is short, because Sentinel demotes the replica again
	// unless the failover is completed soon.
	t.Wait(ctx, 5*time.Second, decided)
	if err := t.Service.Redis.Announce(ctx); err != nil {
		return err
	}
	undecided := t.Await(ctx, "the request did not get to its step", decided)
	if err := cmp.Or(completeFailover(ctx, t), undecided); err != nil {
		return err
	}
	return contendAfterFailover(ctx, t, s, b, r)
}

// playCrash lets the service take the lock while the replica is disconnected, and then kills the primary. A client that
// waits only for the replicas that are connected, as Redisson does, is not protected from this.
func playCrash(ctx context.Context, t *trial.Trial, s plan.Schedule) error {
	if err := cmp.Or(t.Service.Redis.AwaitReplica(ctx), t.Service.Redis.Disconnect(ctx)); err != nil {
		return err
	}
	t.Note("The replica is disconnected")
	b := t.BreakAt(trial.Breakpoint{Position: s.At.Position})
	r := t.Send(t.A, s.First)
	err := t.Await(ctx, "the request did not get to its step", func() bool { return b.Reached() || t.Finished(r) })
	if err != nil {
		return err
	}
	if err := t.Service.Redis.Kill(); err != nil {
		return err
	}
	t.Note("The primary crashes")
	if err := t.Service.Redis.Announce(ctx); err != nil {
		return err
	}
	if err := completeFailover(ctx, t); err != nil {
		return err
	}
	return contendAfterFailover(ctx, t, s, b, r)
}

// completeFailover moves the clients to the new primary, and logs each key that it does not have.
func completeFailover(ctx context.Context, t *trial.Trial) error {
	if err := t.Service.Redis.CompleteFailover(ctx); err != nil {
		return err
	}
	t.Record(trace.Event{Kind: trace.Promoted})
	for _, c := range t.Log().Keys() {
		exists, err := t.Service.Redis.Exists(ctx, c.Key)
		if err != nil {
			return err
		}
		if !exists {
			t.Record(trace.Event{Kind: trace.FailedOver, Key: c.Key})
		}
	}
	return nil
}

// contendAfterFailover repeats the second request until it has reached the new primary. One that fails because its
// instance has not reconnected yet proves nothing.
func contendAfterFailover(
	ctx context.Context, t *trial.Trial, s plan.Schedule, b *trial.Breakpoint, first *trial.Request,
) error {
	switch {
	case b.Reached():
	case first.Err() == nil:
		return nil // a caller that was told "done" does not ask again, so its work must have survived
	case t.Log().To(trace.Redis).Where(trace.Event.Durable).Any():
		return nil // the service refuses to work with a lock that no replica has
	default:
		return trial.Unplannedf("the request failed before it had written to Redis")
	}
	other := t.Service.Other(b.Holder())
	for deadline := time.Now().Add(t.Service.Timeout); time.Now().Before(deadline); {
		r, err := t.Contend(ctx, other, s.Second)
		if err != nil && !errors.As(err, new(trial.Unplanned)) {
			return err
		}
		reconnected := func() bool {
			commands := t.Log().By(r.Number).Steps().To(trace.Redis)
			return commands.Where(func(e trace.Event) bool { return e.Reply.Error == "" }).Any()
		}
		t.Wait(ctx, time.Until(deadline), func() bool { return r.Answered() || reconnected() })
		if reconnected() || r.Answered() && r.Err() == nil {
			return t.AwaitStop(ctx, r, trial.SilentAfter)
		}
		if err := poll.Sleep(ctx, trial.RetryInterval); err != nil {
			return err
		}
	}
	return trial.TimedOutf("%s did not reach the new primary within %v (--timeout)", other.Name, t.Service.Timeout)
}
