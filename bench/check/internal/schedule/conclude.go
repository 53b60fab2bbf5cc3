package schedule

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"lockcost/bench/check/internal/provider"
	"lockcost/bench/check/internal/service"
	"lockcost/bench/check/internal/trace"
	"lockcost/bench/check/internal/verdict"
	"lockcost/env/poll"
)

// ending holds the state of conclude. A fault sets the first group of fields while it is played.
type ending struct {
	killed     *service.Instance
	failedOver bool
	keysExpire bool // a day passes before the first retry
	minRetries int  // how many rounds of retries there must be before lockcost gives up, if that is more than two
	// retryWith returns the command for the nth retry, from 0. If it is nil, a retry repeats its request.
	retryWith func(n int) service.Command

	retries   int       // how many rounds of retries there have been
	recovered time.Time // by when the service must have finished interrupted work
	reconnect time.Time // until when a request may fail because a client is still reconnecting
}

const (
	retryInterval = 200 * time.Millisecond
	// defaultRecovery is how long a service may take to finish interrupted work, unless the user says otherwise.
	defaultRecovery = 2 * time.Second
)

// conclude is the ending of every schedule. The fault ends, and each caller that was refused tries again until it is
// answered as in a serial run. If the outcome is then right, a closing request has to work as in a serial run too. The
// outcome is judged before that request as well, because it could repair work that was acknowledged and lost.
func (t *trial) conclude(ctx context.Context) (trace.Run, error) {
	if err := t.restore(ctx); err != nil {
		return trace.Run{}, err
	}
	run, err := t.converge(ctx)
	unpaid := run.Log.With(provider.Challenged, provider.Declined).Any() && !run.Log.Where(trace.Event.MovedMoney).Any()
	if err != nil || t.profile.Progress(run) != verdict.Complete || unpaid {
		return run, err
	}
	if err := t.awaitNextRun(ctx); err != nil {
		return run, err
	}
	t.retryWith, t.minRetries = nil, 0
	t.sendAs(trace.Event{Closing: true}, t.survivor(), t.closingCommand())
	if err := t.awaitIdle(ctx, 0); err != nil {
		return run, err
	}
	return t.converge(ctx)
}

// closingCommand returns the user's request that has not been sent yet, or else the first one again.
func (t *trial) closingCommand() service.Command {
	sent := verdict.SerialOf(t.run()).Sent
	if commands := t.Commands(); sent[0] > 0 && sent[1] == 0 {
		return commands[len(commands)-1]
	}
	return t.Commands()[0]
}

// restore ends the fault, and waits until the service is idle.
func (t *trial) restore(ctx context.Context) error {
	t.endFaults()
	if t.failedOver {
		if err := t.Redis.Restore(ctx); err != nil {
			return err
		}
		t.stale[t.A], t.stale[t.B], t.reconnect = true, true, time.Now().Add(t.Timeout)
	}
	t.extendRecovery()
	if err := t.awaitIdle(ctx, 0); err != nil {
		return err
	}
	if !t.survivor().Running() {
		if _, err := t.restartInstances(ctx); err != nil {
			return err
		}
	}
	t.noteLeftLock(ctx)
	if t.keysExpire {
		return t.passDay(ctx)
	}
	return t.awaitNextRun(ctx)
}

func (t *trial) extendRecovery() { t.recovered = time.Now().Add(cmp.Or(t.Recovery, defaultRecovery)) }

// awaitNextRun lets the leases end before a job runs again. Unlike a request, a job may exit with status 0 while its
// lock is taken, since its schedule will start it again anyway.
func (t *trial) awaitNextRun(ctx context.Context) (err error) {
	for again := t.Start == ""; again && err == nil; {
		again, err = t.outwait(ctx, t.isLeftLock)
	}
	return err
}

func (t *trial) isLeftLock(k trace.LiveKey) bool {
	return slices.ContainsFunc(t.leftLocks(), func(lock trace.LiveKey) bool { return lock.Key == k.Key })
}

// passDay does what would happen within a day. In that time the service can repair itself, and its keys expire, both in
// Redis and at the provider.
func (t *trial) passDay(ctx context.Context) error {
	if err := cmp.Or(poll.Sleep(ctx, t.Recovery), t.awaitIdle(ctx, 0)); err != nil {
		return err
	}
	if err := t.skipTime(ctx, verdict.Patience); err != nil {
		return err
	}
	if _, err := t.followUp(ctx); err != nil {
		return err
	}
	t.Gateway.ExpireKeys()
	t.Gateway.UpdateSearchIndex()
	t.record(trace.Event{Kind: trace.KeysExpired})
	return t.skipTime(ctx, 24*time.Hour)
}

// converge retries the refused requests and reads the state, until the outcome is right, is beyond repair, or has had
// all the time that it may take.
func (t *trial) converge(ctx context.Context) (trace.Run, error) {
	const maxSkips = 5 // each retry may start another window of a rate limit
	start, first, skips := time.Now(), t.retries, 0
	for {
		began := time.Now()
		if err := t.retry(ctx); err != nil {
			return trace.Run{}, err
		}
		run, stateErr := t.outcome(ctx)
		progress := verdict.Incomplete
		switch {
		case stateErr == nil:
			progress = t.profile.Progress(run)
		case errors.As(stateErr, new(unplanned)):
			return run, stateErr
		}
		if progress == verdict.Harmed {
			return run, nil
		}
		overdue := t.retries-first >= max(2, t.minRetries) && began.After(t.deadline(run, progress, stateErr))
		changed, err := t.restartInstances(ctx)
		if err == nil && !changed && skips < maxSkips {
			if changed, err = t.outwaitObstacle(ctx, run, progress, overdue); changed {
				skips++
			}
		}
		switch {
		case err != nil:
			return run, err
		case changed:
		case progress == verdict.Complete && !began.Before(t.deadline(run, progress, nil)):
			return run, nil
		case overdue || run.Log.Of(trace.KeptAlive).Any():
			return run, cmp.Or(stateErr, t.checkRestart(ctx))
		default:
			pause := min(max(retryInterval, time.Since(start)/5), time.Until(t.deadline(run, progress, stateErr)))
			if err := poll.Sleep(ctx, max(pause, retryInterval/10)); err != nil {
				return run, err
			}
		}
	}
}

// deadline returns the time before which the outcome of a run must not be taken for final. It is the zero time if there
// is nothing to wait for.
func (t *trial) deadline(run trace.Run, progress verdict.Progress, stateErr error) (none time.Time) {
	refused, interrupted := t.profile.Refusals(run).Any(), run.Log.Interrupted()
	if progress == verdict.Incomplete {
		switch {
		case (refused || stateErr != nil) && t.reconnect.After(t.recovered):
			return t.reconnect
		case refused || interrupted || t.profile.Asynchronous:
			return t.recovered
		}
		return none
	}
	// The outcome is right, but the service may yet do interrupted work again. Recheck sees that without waiting, unless
	// the work is a payment, or could be mistaken for that of the next schedule.
	paymentFailed := run.Log.To(trace.Provider).Interrupted()
	unseen := refused || t.profile.Asynchronous || !t.profile.Independent || t.profile.MovesMoney()
	if paymentFailed || interrupted && t.Recovery > 0 && unseen {
		return t.recovered
	}
	return none
}

// outwaitObstacle skips the time until a key has expired that has refused a caller, such as a lock or a rate limit. If
// the outcome is right, only a lock counts, because any other key may be what rightly refuses a repetition. If the
// work is overdue, a lock counts even if no caller has met it, since a worker may be waiting for it.
func (t *trial) outwaitObstacle(
	ctx context.Context, run trace.Run, progress verdict.Progress, overdue bool,
) (skipped bool, err error) {
	refused := t.profile.Refusals(run)
	if t.webhooksPending() {
		refused = append(refused, run.Log.Of(trace.FollowedUp)...)
	}
	met := func(k trace.LiveKey) bool {
		return slices.ContainsFunc(refused, func(sent trace.Event) bool {
			return verdict.Names(run.Log.By(sent.Request), k.Key)
		})
	}
	skipped, err = t.outwait(ctx, func(k trace.LiveKey) bool { return met(k) && t.isLeftLock(k) })
	if skipped || err != nil || progress == verdict.Complete {
		return skipped, err
	}
	if skipped, err = t.outwait(ctx, met); skipped || err != nil || !overdue {
		return skipped, err
	}
	if t.profile.Asynchronous || t.Reconcile != "" {
		if skipped, err = t.outwait(ctx, t.isLeftLock); skipped {
			t.extendRecovery()
		}
	}
	return skipped, err
}

// restartInstances starts each instance that has died, as a supervisor would, and reports whether there was one. What
// an instance does when it starts belongs to the schedule, since it may resume interrupted work.
func (t *trial) restartInstances(ctx context.Context) (restarted bool, _ error) {
	for _, in := range []*service.Instance{t.A, t.B} {
		if in.Running() || t.restarted[in] { // only this goroutine changes the map
			continue
		}
		event := trace.Event{Kind: trace.Restarted, Instance: in.Name}
		if death := in.Death(); death != "" {
			event.Text = ", because " + death
		}
		t.mu.Lock()
		t.restarted[in], restarted = true, true
		t.append(event)
		t.mu.Unlock()
		if err := t.Runner.start(in); err != nil {
			return false, err
		}
		t.stale[in] = true
		up, timeout := in.Connected, watchWindow // a worker may connect only once it has a job
		if t.listens[in] {
			up, timeout = in.Listens, t.StartTimeout
		}
		for deadline := time.Now().Add(timeout); in.Running() && !up() && time.Now().Before(deadline); {
			if err := poll.Sleep(ctx, retryInterval/10); err != nil {
				return false, err
			}
		}
		t.record(trace.Event{Kind: trace.Noted}) // the service is idle only from here
		t.extendRecovery()
	}
	return restarted, nil
}

// checkRestart returns an error if a wrong outcome may come from a start command that resets the service's data.
func (t *trial) checkRestart(ctx context.Context) error {
	if len(t.restarted) == 0 || !t.profile.Independent {
		return nil
	}
	if now := t.readReferences(ctx); now == nil || now[0] == now[1] {
		return timedOutf("the state of other things has changed too. If --start resets the data, move that to --setup")
	}
	return nil
}

func (t *trial) webhooksPending() bool {
	return t.WebhooksFollow() && t.Gateway.Events(provider.Pending) != nil
}

// followUp delivers the webhooks that the service has not acknowledged, and lets it reconcile. That happens after the
// retries, because a late webhook leaves a retry more room for harm. refused is the first error of the service.
func (t *trial) followUp(ctx context.Context) (refused, err error) {
	run := func(c service.Command) {
		if err == nil && (!c.IsWebhook() || t.webhooksPending()) {
			r := t.send(t.survivor(), c)
			if err = t.awaitIdle(ctx, 0); err == nil {
				refused = cmp.Or(refused, r.err)
			}
		}
	}
	run(t.Webhooks(provider.Pending))
	if t.Reconcile != "" {
		t.Gateway.UpdateSearchIndex()
		run(t.Reconciliation())
		run(t.Webhooks(provider.Pending))
	}
	return refused, err
}

// finish ends a trial that is not judged. Its follow-ups must not be left to the next one.
func (t *trial) finish(ctx context.Context, idle time.Duration) error {
	t.endFaults()
	err := t.awaitIdle(ctx, idle)
	if err == nil && t.Reconcile != "" {
		_, err = t.followUp(ctx)
	}
	return cmp.Or(err, t.close(ctx))
}

// survivor returns the instance that gets the retries.
func (t *trial) survivor() *service.Instance {
	if t.killed == t.B || t.killed == nil && !t.B.Running() && t.A.Running() {
		return t.A
	}
	return t.B
}

// retry sends each refused request once more, and then the follow-ups.
func (t *trial) retry(ctx context.Context) error {
	for _, refused := range t.profile.Refusals(t.run()) {
		c := t.Commands()[refused.Command]
		if t.retryWith != nil {
			c = t.retryWith(t.retries)
		}
		t.sendAs(trace.Event{Retry: true, Closing: refused.Closing}, t.survivor(), c)
		if err := t.awaitIdle(ctx, 0); err != nil {
			return err
		}
	}
	t.retries++
	t.Gateway.FinishCalls()
	_, err := t.followUp(ctx)
	return err
}

// outcome reads the state once the service is idle. If a step comes meanwhile, it was not idle after all.
func (t *trial) outcome(ctx context.Context) (trace.Run, error) {
	for deadline := time.Now().Add(t.Timeout); time.Now().Before(deadline); {
		if err := t.awaitIdle(ctx, 0); err != nil {
			return trace.Run{}, err
		}
		before := t.run().Log
		state, err := t.readState(ctx)
		run := t.run()
		idle := !run.Log[len(before):].Steps().Where(t.isActivity).Any() && run.Log.Money() == before.Money()
		if err != nil || idle && t.now(func() bool { return t.quiet(0) }) {
			run.State = state
			return run, err
		}
	}
	return trace.Run{}, t.neverIdle()
}

// readState runs the user's state command. If that goes through an instance, its steps are not those of a request.
func (t *trial) readState(ctx context.Context) (string, error) {
	t.readsState.Store(true)
	defer t.readsState.Store(false)
	state, err := t.ReadState(ctx, t.survivor(), t.id)
	if err != nil {
		return "", t.survivor().Explain(err.Error(), err)
	}
	return state, nil
}
