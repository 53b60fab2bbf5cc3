package play

import (
	"context"
	"slices"
	"time"

	"lockcost/bench/check/internal/plan"
	"lockcost/bench/check/internal/trace"
	"lockcost/bench/check/internal/trial"
	"lockcost/bench/check/internal/verdict"
	"lockcost/env/poll"
)

func playReplyLost(ctx context.Context, t *trial.Trial, s plan.Schedule) error {
	b, _, err := sendAndHold(ctx, t, s, false)
	if err != nil {
		return err
	}
	// A Redis client sends a command again, and what it then finds is the point. Stripe's libraries hide a few lost
	// replies by themselves, so there the point is what the service does when they give up.
	replies := 1
	if s.At.Event.Step.Server == trace.Provider {
		replies = 10
	}
	t.Disrupt(trial.Disruption{Instance: b.Holder(), LostShape: s.At.Shape, LostReplies: replies})
	t.Release(b)
	if err := t.AwaitIdle(ctx, 0); err != nil {
		return err
	}
	if !t.Log().Where(func(e trace.Event) bool { return e.ReplyLost }).Any() {
		return trial.Unplannedf("the server did not reply to %s", s.At.Event.Step.Text)
	}
	return nil
}

// playStepFails answers one step with an error. The steps after it pass, so that the service's error handler runs.
func playStepFails(ctx context.Context, t *trial.Trial, s plan.Schedule) error {
	b, _, err := sendAndHold(ctx, t, s, false)
	if err != nil {
		return err
	}
	t.Disrupt(trial.Disruption{Instance: b.Holder(), FailedShape: s.At.Shape})
	t.Release(b)
	return t.AwaitIdle(ctx, 0)
}

// playUnreachable keeps a server away from one instance until the request has decided what to do without it. If it goes
// on without its lock, a second request meets it. If it waits instead, the outage ends.
func playUnreachable(ctx context.Context, t *trial.Trial, s plan.Schedule) error {
	b, r, err := sendAndHold(ctx, t, s, false)
	if err != nil {
		return err
	}
	// A client such as ioredis gives up only if it cannot reconnect. It may then take a while to try again.
	server := s.At.Event.Step.Server
	t.Disrupt(trial.Disruption{Instance: b.Holder(), Unreachable: server, Refuses: server == trace.Redis})
	if server == trace.Redis {
		t.Runner.MarkStale(b.Holder())
	}
	var unlocked *trial.Breakpoint // never reached, unless the schedule names a step
	if s.Until != nil {
		unlocked = t.BreakAt(trial.Breakpoint{Position: s.Until.Position, Except: t.Service.Other(b.Holder())})
	}
	t.Release(b)
	outage, patient := t.Service.Timeout, slices.Contains(t.Runner.Profile.Patient, server)
	if patient {
		outage = min(outage, time.Second+t.Profile.Settle)
	}
	if !t.Wait(ctx, outage, func() bool { return unlocked.Reached() || t.Finished(r) }) && !patient {
		t.Runner.Profile.Patient = append(slices.Clip(t.Runner.Profile.Patient), server)
	}
	if unlocked.Reached() {
		_, err = t.Contend(ctx, t.Service.Other(b.Holder()), s.Second)
	}
	return err
}

// playHangUp judges the outcome without a retry, because a caller that has hung up may never come back.
func playHangUp(ctx context.Context, t *trial.Trial, s plan.Schedule) error {
	const notice = 100 * time.Millisecond // for the service to see that the connection is closed
	_, r, err := sendAndHold(ctx, t, s, false)
	if err != nil {
		return err
	}
	if r.Answered() {
		return nil // the step is a worker's, and nobody is left to hang up
	}
	t.Record(trace.Event{Kind: trace.HungUp})
	r.Cancel()
	if err := t.Await(ctx, "the command of the request did not end", r.Answered); err != nil {
		return err
	}
	if err := poll.Sleep(ctx, notice); err != nil {
		return err
	}
	// Without a caller there is no answer to wait for, so wait for the last step, or for the service to be idle.
	t.EndFaults()
	steps := t.Profile.Steps[s.First.Number]
	last := steps[len(steps)-1]
	return t.Await(ctx, "the service did not become idle", func() bool {
		return len(t.Log().Like(last.Shape)) >= last.Occurrence || t.Quiet(max(2*trial.BlockedAfter, 3*t.Profile.LongestGap))
	})
}

// answerAwaits reports whether it is known that the answer waits for the schedule's step, or for a later one.
func answerAwaits(t *trial.Trial, s plan.Schedule) bool {
	steps := t.Profile.Steps[s.First.Number]
	at := slices.IndexFunc(steps, func(step verdict.Step) bool { return step.Position == s.At.Position })
	return !t.Profile.Asynchronous && !s.At.Late && slices.ContainsFunc(steps[at:], func(step verdict.Step) bool {
		return step.Event.Durable() && !step.Late && !t.Profile.OnLock(step)
	})
}

func playKill(ctx context.Context, t *trial.Trial, s plan.Schedule) error {
	b, r, err := sendAndHold(ctx, t, s, s.At.Event.MayPersist() && !s.Before)
	if err != nil {
		return err
	}
	if s.Overlap {
		if _, err := t.Contend(ctx, t.Service.Other(b.Holder()), s.Second); err != nil {
			return err
		}
	}
	if s.At.Late { // otherwise chance would decide whether the caller has its answer
		t.Wait(ctx, trial.SilentAfter, r.Answered)
	}
	awaited := answerAwaits(t, s) && !r.Answered()
	// This comes first, because it takes a moment to kill all its processes.
	t.Disrupt(trial.Disruption{Instance: b.Holder(), Dead: true})
	t.Record(trace.Event{Kind: trace.Killed, Instance: b.Holder().Name, Request: r.Number})
	if t.Service.Start == "" {
		r.Cancel()
		t.Wait(ctx, t.Service.Timeout, r.Answered)
	}
	b.Holder().Kill()
	t.Release(b)
	const closing = 3 * time.Second
	if !t.Wait(ctx, closing, b.Holder().Disconnected) {
		return trial.Unplannedf("SIGKILL did not close the connections of %s. Is the service a child of --start?",
			b.Holder().Name)
	}
	if awaited && t.Wait(ctx, closing, r.Answered) && r.Err() == nil {
		return trial.Unplanned{Void: true, Reason: "the command of " + s.First.Flag + " has exited with status 0, " +
			"although its instance was killed before it could answer. It must fail unless it gets an answer"}
	}
	return nil
}
