package play

import (
	"cmp"
	"context"
	"time"

	"lockcost/bench/check/internal/plan"
	"lockcost/bench/check/internal/trace"
	"lockcost/bench/check/internal/trial"
	"lockcost/env/poll"
	"lockcost/results/units"
)

func playRepeat(ctx context.Context, t *trial.Trial, s plan.Schedule) error {
	t.Send(t.A, s.First)
	if err := t.AwaitIdle(ctx, 0); err != nil {
		return err
	}
	t.Send(t.B, s.First)
	return nil
}

func playRace(ctx context.Context, t *trial.Trial, s plan.Schedule) error {
	b, first, err := sendAndHold(ctx, t, s, false)
	if err != nil {
		return err
	}
	return overtake(ctx, t, s, b, first)
}

// overtake runs the second request while the first is held at b. If the schedule holds the second too, the first then
// goes on alone.
func overtake(ctx context.Context, t *trial.Trial, s plan.Schedule, b *trial.Breakpoint, first *trial.Request) error {
	var second *trial.Breakpoint
	if s.Until != nil {
		second = t.BreakAt(trial.Breakpoint{Position: s.Until.Position})
	}
	r, err := t.Contend(ctx, t.Service.Other(b.Holder()), s.Second)
	if err != nil {
		return err
	}
	// A job that stays in the queue counts as kept out, but only if a worker was there to take it.
	if death := r.Instance.Death(); death != "" && !t.ServedBy(r.Instance) {
		return trial.Unplannedf("%s, so no second worker has met the first. "+
			"If it exits by design, run it in a loop in --start", death)
	}
	if second == nil {
		return tryAgain(ctx, t, s, r, trial.SilentAfter)
	}
	if !second.Reached() {
		// With several locks in the order of random IDs, the same step can come before or after the first of them.
		if t.Profile.RefusedByLock(t.Log(), r.Number) {
			return nil
		}
		return trial.Unplannedf("the second request did not get to %s", s.Until.Event.Step.Text)
	}
	t.Release(b)
	return t.AwaitStop(ctx, first, trial.SilentAfter)
}

// tryAgain repeats the second request while the first is still held, if it has been kept out. On its way out, it may
// have removed what has kept it out.
func tryAgain(ctx context.Context, t *trial.Trial, s plan.Schedule, r *trial.Request, silence time.Duration) error {
	if !r.Answered() {
		return nil
	}
	gotIn := t.Log().Steps().By(r.Number).Like(s.At.Shape).Any()
	keptOut := r.Err() != nil || !t.Service.Repeatable && !gotIn && !t.Profile.Asynchronous
	if !keptOut {
		return nil
	}
	return t.AwaitStop(ctx, t.Send(r.Instance, r.Command), silence)
}

// playSameInstance needs no proof that the second request has arrived, because a mutex or a single thread may rightly
// keep it from making any step.
func playSameInstance(ctx context.Context, t *trial.Trial, s plan.Schedule) error {
	b, _, err := sendAndHold(ctx, t, s, false)
	if err != nil {
		return err
	}
	r := t.Send(b.Holder(), s.Second)
	if err := t.AwaitStop(ctx, r, 2*trial.BlockedAfter); err != nil {
		return err
	}
	return tryAgain(ctx, t, s, r, 2*trial.BlockedAfter)
}

func playLockLost(ctx context.Context, t *trial.Trial, s plan.Schedule) error {
	if s.AfterEnd() { // the closing request finds the key missing
		t.Send(t.A, s.First)
		if err := t.AwaitIdle(ctx, 0); err != nil {
			return err
		}
		return t.LoseClaims(ctx)
	}
	b, first, err := sendAndHold(ctx, t, s, false)
	if err != nil {
		return err
	}
	if s.InDatabase {
		return cmp.Or(endLockSessions(ctx, t, b), overtake(ctx, t, s, b, first))
	}
	if err := t.LoseClaims(ctx); err != nil {
		return err
	}
	// Of several locks that are taken in the order of random IDs, any can be the first.
	// A step of another thread may also come after the release, so that there is no lock to lose.
	if !t.Log().Of(trace.Lost, trace.Expired).Any() && !s.At.Acquires && !t.Profile.Released(t.Run()) {
		return trial.Unplannedf("the request held no lock before %s", s.At.Event.Step.Text)
	}
	return overtake(ctx, t, s, b, first)
}

// endLockSessions closes the connections on which the held instance may have taken a lock, apart from that of the held
// step. That happens when a pooler or a firewall drops a connection that seems idle.
func endLockSessions(ctx context.Context, t *trial.Trial, b *trial.Breakpoint) error {
	const notice = 100 * time.Millisecond // for the database to release the locks
	log, in := t.Log(), b.Holder()
	t.Runner.MarkStale(in)
	held := log.Of(trace.Held).Last().Step.Connection
	for _, e := range log.Steps() {
		if e.Step.MayLock() && e.Step.Connection != held && in.Disconnect(e.Step) {
			t.Record(trace.Event{Kind: trace.Disconnected, Instance: in.Name, Text: units.Shorten(e.Step.Text, 50)})
		}
	}
	return poll.Sleep(ctx, notice)
}

func playRestart(ctx context.Context, t *trial.Trial, s plan.Schedule) error {
	b, first, err := sendAndHold(ctx, t, s, false)
	if err != nil {
		return err
	}
	t.Service.Other(b.Holder()).Kill()
	if _, err := t.RestartInstances(ctx); err != nil {
		return err
	}
	t.Wait(ctx, t.Service.Timeout, func() bool { return t.Quiet(trial.MinLateSettle) })
	return overtake(ctx, t, s, b, first)
}

// playSlowStep really waits, so that the holder has time to renew its lease, and the second request has time to give
// up on the lock.
func playSlowStep(ctx context.Context, t *trial.Trial, s plan.Schedule) error {
	b, first, err := sendAndHold(ctx, t, s, s.SlowReply)
	if err != nil {
		return err
	}
	end := time.Now().Add(s.Delay)
	t.Record(trace.Event{Kind: trace.Slow, Instance: b.Holder().Name, Text: units.Lease(int64(s.Delay))})
	if s.SlowReply {
		t.Wait(ctx, s.Delay, first.Answered)
		return nil
	}
	other := t.Service.Other(b.Holder())
	second, err := t.Contend(ctx, other, s.Second)
	if err = cmp.Or(err, poll.Sleep(ctx, time.Until(end))); err != nil {
		return err
	}
	t.Service.Redis.Sync()
	if second.Answered() && (second.Err() != nil || !t.Service.Repeatable) {
		_, err = t.Contend(ctx, other, s.Second)
		return err
	}
	return t.AwaitStop(ctx, second, trial.SilentAfter)
}
