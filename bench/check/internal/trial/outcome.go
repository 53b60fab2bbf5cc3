package trial

import (
	"cmp"
	"context"
	"time"

	"lockcost/bench/check/internal/provider"
	"lockcost/bench/check/internal/service"
	"lockcost/bench/check/internal/trace"
	"lockcost/bench/check/internal/verdict"
)

// Outcome reads the state once the service is idle. If a step comes meanwhile, it was not idle after all.
func (t *Trial) Outcome(ctx context.Context) (trace.Run, error) {
	for deadline := time.Now().Add(t.Service.Timeout); time.Now().Before(deadline); {
		if err := t.AwaitIdle(ctx, 0); err != nil {
			return trace.Run{}, err
		}
		before := t.Log()
		state, err := t.ReadState(ctx)
		run := t.Run()
		idle := !run.Log[len(before):].Steps().Where(trace.Event.Busy).Any() && run.Log.Money() == before.Money()
		if err != nil || idle && t.Quiet(0) {
			run.State = state
			return run, err
		}
	}
	return trace.Run{}, t.NeverIdle()
}

// ReadState runs the user's state command. If that goes through an instance, its steps are not those of a request.
func (t *Trial) ReadState(ctx context.Context) (string, error) {
	t.readsState.Store(true)
	defer t.readsState.Store(false)
	state, err := t.Service.ReadState(ctx, t.Survivor(), t.ID)
	if err != nil {
		return "", t.Survivor().Explain(err.Error(), err)
	}
	return state, nil
}

// Survivor returns the instance that gets the retries.
func (t *Trial) Survivor() *service.Instance {
	killed := t.Log().Of(trace.Killed).Last().Instance
	if killed == t.B.Name || killed == "" && !t.B.Running() && t.A.Running() {
		return t.A
	}
	return t.B
}

// WebhooksPending reports whether the service has yet to acknowledge a webhook.
func (t *Trial) WebhooksPending() bool {
	return t.Service.WebhooksFollow() && t.Service.Gateway.Events(provider.Pending) != nil
}

// FollowUp delivers the webhooks that the service has not acknowledged, and lets it reconcile. That happens after the
// retries, because a late webhook leaves a retry more room for harm. refused is the first error of the service.
func (t *Trial) FollowUp(ctx context.Context) (refused, err error) {
	run := func(c service.Command) {
		if err == nil && (!c.IsWebhook() || t.WebhooksPending()) {
			r := t.Send(t.Survivor(), c)
			if err = t.AwaitIdle(ctx, 0); err == nil {
				refused = cmp.Or(refused, r.err)
			}
		}
	}
	run(t.Service.Webhooks(provider.Pending))
	if t.Service.Reconcile != "" {
		t.Service.Gateway.UpdateSearchIndex()
		run(t.Service.Reconciliation())
		run(t.Service.Webhooks(provider.Pending))
	}
	return refused, err
}

// Finish ends a trial that is not judged. Its follow-ups must not be left to the next one.
func (t *Trial) Finish(ctx context.Context, idle time.Duration) error {
	t.EndFaults()
	err := t.AwaitIdle(ctx, idle)
	if err == nil && t.Service.Reconcile != "" {
		_, err = t.FollowUp(ctx)
	}
	return cmp.Or(err, t.Close(ctx))
}

// Close ends a trial. A lock or a rate limit may be the same for all things, so it skips the time until those have
// expired, and removes a lock that would never do so.
func (t *Trial) Close(ctx context.Context) error {
	t.Abandon()
	return cmp.Or(t.remove(ctx, t.leftLocks(), trace.LeaseEnded), t.SkipTime(ctx, verdict.Patience))
}

// Abandon ends the faults, and kills the commands that are still running.
func (t *Trial) Abandon() {
	t.Service.Observe(nil)
	t.EndFaults()
	t.cancel()
	t.commands.Wait()
	t.Service.Gateway.FinishCalls()
}
