// Package play has the faults. It plays one schedule as a trial: it injects the fault, lets the callers retry until the
// outcome is final, and has that judged.
package play

import (
	"cmp"
	"context"
	"errors"
	"time"

	"lockcost/bench/check/internal/plan"
	"lockcost/bench/check/internal/service"
	"lockcost/bench/check/internal/trace"
	"lockcost/bench/check/internal/trial"
	"lockcost/bench/check/internal/verdict"
)

// Schedule plays a schedule, and judges it. If the schedule does not happen as planned, it gets another attempt,
// because the first may have met a connection that an earlier fault had closed.
func Schedule(ctx context.Context, r *trial.Runner, f Fault, s plan.Schedule) (plan.Result, error) {
	attempts := 2
	if r.Profile.Asynchronous {
		attempts = 5 // a queue may give the second job to the worker that is held
	}
	for attempt, start := 1, time.Now(); ; attempt++ {
		if err := r.WarmUpAll(ctx); err != nil {
			return plan.Result{}, err
		}
		t, err := r.Begin(ctx, r.A)
		if err != nil {
			return plan.Result{}, r.A.Explain(err.Error(), err)
		}
		run, d, err := perform(ctx, t, f, s)
		if err = cmp.Or(context.Cause(ctx), err, t.Close(ctx)); err != nil {
			return plan.Result{}, err
		}
		result := plan.Result{
			Fault: f.Name, Schedule: s, Run: run, Verdict: r.Profile.Judge(run), Ended: time.Now(), Duration: time.Since(start),
		}
		if run.Doubt != "" {
			r.MarkStale(r.A, r.B)
		}
		if run.Doubt == "" || result.Harm != "" || d.TimedOut || attempt == attempts {
			return result, nil
		}
	}
}

// perform injects the fault, and concludes. It returns an error only if the search cannot go on.
func perform(
	ctx context.Context, t *trial.Trial, f Fault, s plan.Schedule,
) (run trace.Run, d trial.Unplanned, err error) {
	if err := f.play(ctx, t, s); err != nil && !errors.As(err, &d) {
		return run, d, err
	}
	if err = trial.ErrLockedOut; d != trial.ErrLockedOut {
		run, err = (&ending{t: t, schedule: s, aftermath: f.aftermath}).conclude(ctx)
	}
	if d.Void && err == nil && t.Profile.Progress(run) == verdict.Complete {
		d = trial.Unplanned{} // the answer was true
	}
	run.Unfinished = d.Void
	if unfinished, ok := errors.AsType[trial.Unplanned](err); ok {
		run, d, err = t.Run(), cmp.Or(d, unfinished), nil
		if run.Unfinished = unfinished != trial.ErrLockedOut; !run.Unfinished {
			run.State, err = t.ReadState(ctx)
		}
		t.A.Kill() // a request that is stuck could finish during the next trial
		t.B.Kill()
	}
	run.Doubt = d.Reason
	// The command for another card is the only one that may not have run before.
	t.Abandon()
	for _, r := range t.Requests() {
		if service.NotFound(r.Err()) {
			return run, d, r.Err()
		}
	}
	return run, d, err
}

// sendAndHold sends the first request, and returns when it is held at the schedule's step.
func sendAndHold(
	ctx context.Context, t *trial.Trial, s plan.Schedule, after bool,
) (*trial.Breakpoint, *trial.Request, error) {
	if err := precede(ctx, t, s); err != nil {
		return nil, nil, err
	}
	return t.Hold(ctx, s.First, s.At, after)
}

// precede runs the user's request to its end, if the schedule is about the webhooks that follow it.
func precede(ctx context.Context, t *trial.Trial, s plan.Schedule) error {
	if s.First.Number != trace.FollowUp {
		return nil
	}
	t.Send(t.A, t.Service.Commands()[0])
	return t.AwaitIdle(ctx, 0)
}
