package play

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"lockcost/bench/check/internal/plan"
	"lockcost/bench/check/internal/provider"
	"lockcost/bench/check/internal/service"
	"lockcost/bench/check/internal/trace"
	"lockcost/bench/check/internal/trial"
	"lockcost/bench/check/internal/verdict"
	"lockcost/env/poll"
)

// aftermath is what a fault changes about the ending of its schedules.
type aftermath struct {
	failedOver bool // Redis has to be restored
	keysExpire bool // a day passes before the first retry
	minRetries int  // how many rounds of retries there must be before lockcost gives up, if that is more than two
	// retryWith returns the command for the nth retry, from 0. If it is nil, a retry repeats its request.
	retryWith func(t *trial.Trial, n int) service.Command
}

// ending takes a trial from the end of its fault to its final outcome.
type ending struct {
	aftermath
	t        *trial.Trial
	schedule plan.Schedule

	retries   int       // how many rounds of retries there have been
	recovered time.Time // by when the service must have finished interrupted work
	reconnect time.Time // until when a request may fail because a client is still reconnecting
}

// conclude is the ending of every schedule. The fault ends, and each caller that was refused tries again until it is
// answered as in a serial run. If the outcome is then right, a closing request has to work as in a serial run too. The
// outcome is judged before that request as well, because it could repair work that was acknowledged and lost.
func (e *ending) conclude(ctx context.Context) (trace.Run, error) {
	if err := e.restore(ctx); err != nil {
		return trace.Run{}, err
	}
	if e.schedule.OtherFirst {
		e.t.Send(e.t.Survivor(), e.schedule.Second)
		if err := e.t.AwaitIdle(ctx, 0); err != nil {
			return trace.Run{}, err
		}
	}
	run, err := e.converge(ctx)
	unpaid := run.Log.With(provider.Challenged, provider.Declined).Any() && !run.Log.Where(trace.Event.MovedMoney).Any()
	if err != nil || e.t.Profile.Progress(run) != verdict.Complete || unpaid {
		return run, err
	}
	if err := e.awaitNextRun(ctx); err != nil {
		return run, err
	}
	e.retryWith, e.minRetries = nil, 0
	e.t.SendAs(trace.Event{Closing: true}, e.t.Survivor(), e.closingCommand())
	if err := e.t.AwaitIdle(ctx, 0); err != nil {
		return run, err
	}
	return e.converge(ctx)
}

// closingCommand returns the user's request that has not been sent yet, or else the first one again.
func (e *ending) closingCommand() service.Command {
	sent := verdict.SerialOf(e.t.Run()).Sent
	if commands := e.t.Service.Commands(); sent[0] > 0 && sent[1] == 0 {
		return commands[len(commands)-1]
	}
	return e.t.Service.Commands()[0]
}

// restore ends the fault, and waits until the service is idle.
func (e *ending) restore(ctx context.Context) error {
	e.t.EndFaults()
	if e.failedOver {
		if err := e.t.Service.Redis.Restore(ctx); err != nil {
			return err
		}
		e.t.Runner.MarkStale(e.t.A, e.t.B)
		e.reconnect = time.Now().Add(e.t.Service.Timeout)
	}
	e.extendRecovery()
	if err := e.t.AwaitIdle(ctx, 0); err != nil {
		return err
	}
	if !e.t.Survivor().Running() {
		if _, err := e.restartInstances(ctx); err != nil {
			return err
		}
	}
	e.t.NoteLeftLock(ctx)
	if e.keysExpire {
		return e.passDay(ctx)
	}
	return e.awaitNextRun(ctx)
}

func (e *ending) extendRecovery() {
	e.recovered = time.Now().Add(cmp.Or(e.t.Service.Recovery, plan.DefaultRecovery))
}

func (e *ending) restartInstances(ctx context.Context) (restarted bool, err error) {
	if restarted, err = e.t.RestartInstances(ctx); restarted {
		e.extendRecovery()
	}
	return restarted, err
}

// awaitNextRun lets the leases end before a job runs again. Unlike a request, a job may exit with status 0 while its
// lock is taken, since its schedule will start it again anyway.
func (e *ending) awaitNextRun(ctx context.Context) (err error) {
	for again := e.t.Service.Start == ""; again && err == nil; {
		again, err = e.t.Outwait(ctx, e.t.IsLeftLock)
	}
	return err
}

// passDay does what would happen within a day. In that time the service can repair itself, and its keys expire, both in
// Redis and at the provider.
func (e *ending) passDay(ctx context.Context) error {
	if err := cmp.Or(poll.Sleep(ctx, e.t.Service.Recovery), e.t.AwaitIdle(ctx, 0)); err != nil {
		return err
	}
	if err := e.t.SkipTime(ctx, verdict.Patience); err != nil {
		return err
	}
	if _, err := e.t.FollowUp(ctx); err != nil {
		return err
	}
	e.t.Service.Gateway.ExpireKeys()
	e.t.Service.Gateway.UpdateSearchIndex()
	e.t.Record(trace.Event{Kind: trace.KeysExpired})
	return e.t.SkipTime(ctx, 24*time.Hour)
}

// converge retries the refused requests and reads the state, until the outcome is right, is beyond repair, or has had
// all the time that it may take.
func (e *ending) converge(ctx context.Context) (trace.Run, error) {
	const maxSkips = 5 // each retry may start another window of a rate limit
	start, first, skips := time.Now(), e.retries, 0
	for {
		began := time.Now()
		if err := e.retry(ctx); err != nil {
			return trace.Run{}, err
		}
		run, stateErr := e.t.Outcome(ctx)
		progress := verdict.Incomplete
		switch {
		case stateErr == nil:
			progress = e.t.Profile.Progress(run)
		case errors.As(stateErr, new(trial.Unplanned)):
			return run, stateErr
		}
		if progress == verdict.Harmed {
			return run, nil
		}
		overdue := e.retries-first >= max(2, e.minRetries) && began.After(e.deadline(run, progress, stateErr))
		changed, err := e.restartInstances(ctx)
		if err == nil && !changed && skips < maxSkips {
			if changed, err = e.outwaitObstacle(ctx, run, progress, overdue); changed {
				skips++
			}
		}
		switch {
		case err != nil:
			return run, err
		case changed:
		case progress == verdict.Complete && !began.Before(e.deadline(run, progress, nil)):
			return run, nil
		case overdue || run.Log.Of(trace.KeptAlive).Any():
			return run, cmp.Or(stateErr, e.checkRestart(ctx))
		default:
			pause := min(max(trial.RetryInterval, time.Since(start)/5), time.Until(e.deadline(run, progress, stateErr)))
			if err := poll.Sleep(ctx, max(pause, trial.RetryInterval/10)); err != nil {
				return run, err
			}
		}
	}
}

// deadline returns the time before which the outcome of a run must not be taken for final. It is the zero time if there
// is nothing to wait for.
func (e *ending) deadline(run trace.Run, progress verdict.Progress, stateErr error) (none time.Time) {
	refused, interrupted := e.t.Profile.Refusals(run).Any(), run.Log.Interrupted()
	if progress == verdict.Incomplete {
		switch {
		case (refused || stateErr != nil) && e.reconnect.After(e.recovered):
			return e.reconnect
		case refused || interrupted || e.t.Profile.Asynchronous:
			return e.recovered
		}
		return none
	}
	// The outcome is right, but the service may yet do interrupted work again. Recheck sees that without waiting, unless
	// the work is a payment, or could be mistaken for that of the next schedule.
	paymentFailed := run.Log.To(trace.Provider).Interrupted()
	unseen := refused || e.t.Profile.Asynchronous || !e.t.Profile.Independent || e.t.Profile.MovesMoney()
	if paymentFailed || interrupted && e.t.Service.Recovery > 0 && unseen {
		return e.recovered
	}
	return none
}

// outwaitObstacle skips the time until a key has expired that has refused a caller, such as a lock or a rate limit. If
// the outcome is right, only a lock counts, because any other key may be what rightly refuses a repetition. If the
// work is overdue, a lock counts even if no caller has met it, since a worker may be waiting for it.
func (e *ending) outwaitObstacle(
	ctx context.Context, run trace.Run, progress verdict.Progress, overdue bool,
) (skipped bool, err error) {
	refused := e.t.Profile.Refusals(run)
	if e.t.WebhooksPending() {
		refused = append(refused, run.Log.Of(trace.FollowedUp)...)
	}
	met := func(k trace.LiveKey) bool {
		return slices.ContainsFunc(refused, func(sent trace.Event) bool {
			return verdict.Names(run.Log.By(sent.Request), k.Key)
		})
	}
	skipped, err = e.t.Outwait(ctx, func(k trace.LiveKey) bool { return met(k) && e.t.IsLeftLock(k) })
	if skipped || err != nil || progress == verdict.Complete {
		return skipped, err
	}
	if skipped, err = e.t.Outwait(ctx, met); skipped || err != nil || !overdue {
		return skipped, err
	}
	if e.t.Profile.Asynchronous || e.t.Service.Reconcile != "" {
		if skipped, err = e.t.Outwait(ctx, e.t.IsLeftLock); skipped {
			e.extendRecovery()
		}
	}
	return skipped, err
}

// checkRestart returns an error if a wrong outcome may come from a start command that resets the service's data.
func (e *ending) checkRestart(ctx context.Context) error {
	if !e.t.Log().Of(trace.Restarted).Any() || !e.t.Profile.Independent {
		return nil
	}
	if now := e.t.Runner.ReadReferences(ctx); now == nil || now[0] == now[1] {
		return trial.TimedOutf("the state of other things has changed too. If --start resets the data, move that to --setup")
	}
	return nil
}

// retry sends each refused request once more, and then the follow-ups.
func (e *ending) retry(ctx context.Context) error {
	refusals := e.t.Profile.Refusals(e.t.Run())
	if e.schedule.OtherFirst && e.schedule.First.Number == 0 {
		slices.Reverse(refusals)
	}
	for _, refused := range refusals {
		c := e.t.Service.Commands()[refused.Command]
		if e.retryWith != nil {
			c = e.retryWith(e.t, e.retries)
		}
		e.t.SendAs(trace.Event{Retry: true, Closing: refused.Closing}, e.t.Survivor(), c)
		if err := e.t.AwaitIdle(ctx, 0); err != nil {
			return err
		}
	}
	e.retries++
	e.t.Service.Gateway.FinishCalls()
	_, err := e.t.FollowUp(ctx)
	return err
}
