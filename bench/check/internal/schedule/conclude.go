package schedule

import (
	"cmp"
	"context"
	"slices"
	"time"

	"lockcost/bench/check/internal/provider"
	"lockcost/bench/check/internal/service"
	"lockcost/bench/check/internal/trace"
	"lockcost/bench/check/internal/verdict"
	"lockcost/env/poll"
)

// ending holds the options for conclude, which a fault sets while it is played.
type ending struct {
	killed     *service.Instance
	failedOver bool
	noRetry    bool
	keysExpire bool // a day passes before the first retry
	retries    int  // how many rounds of retries there have been
	minRetries int  // how many there must be before the outcome counts as incomplete, if that is more than two
	// retryWith returns the command for the nth retry, from 0. If it is nil, a retry repeats its request.
	retryWith func(n int) service.Command
	// linger is how long the service must be idle before its state is read, if that is longer than usual.
	linger time.Duration
}

const (
	retryInterval = 200 * time.Millisecond
	// defaultRecovery is how long a service may take to finish interrupted work, unless the user says otherwise.
	defaultRecovery = 2 * time.Second
)

// conclude ends the fault, retries as a caller would, and reads the state. While the outcome is incomplete, it gives
// the service more time and more retries.
func (t *trial) conclude(ctx context.Context) (trace.Run, error) {
	patience, err := t.restore(ctx)
	if err != nil {
		return trace.Run{}, err
	}
	for deadline, first := time.Now().Add(patience), t.retries; ; {
		if err := t.retry(ctx); err != nil {
			return trace.Run{}, err
		}
		t.Gateway.FinishCalls()
		if _, err := t.followUp(ctx); err != nil {
			return trace.Run{}, err
		}
		run, err := t.outcome(ctx)
		if err == nil && !t.profile.Incomplete(run) || t.retries-first >= max(2, t.minRetries) && time.Now().After(deadline) {
			return run, err
		}
		if t.run().Log.Of(trace.KeptAlive).Any() {
			return run, err
		}
		if err := poll.Sleep(ctx, retryInterval); err != nil {
			return run, err
		}
		if t.pending() != nil || t.webhooksPending() { // a rate limit or a marker may be what refuses the retries
			if err := t.remove(ctx, t.expiring(verdict.Patience), trace.LeaseEnded); err != nil {
				return run, err
			}
		}
	}
}

// restore ends the fault and waits until the service is idle. It returns how long the service may then take to finish
// the work.
func (t *trial) restore(ctx context.Context) (patience time.Duration, err error) {
	t.endFaults()
	if t.failedOver {
		t.stale, patience = true, t.Timeout // until the clients have found the new primary
		if err := t.Redis.Restore(ctx); err != nil {
			return 0, err
		}
	}
	if err := t.awaitIdle(ctx, 0); err != nil {
		return 0, err
	}
	if t.run().Log.Interrupted() || t.profile.Asynchronous {
		patience = max(patience, cmp.Or(t.Recovery, defaultRecovery))
	}
	if in := t.survivor(); !in.Running() { // it has crashed, and its supervisor would restart it
		t.stale, patience = true, max(patience, t.StartTimeout)
		if err := in.Start(); err != nil {
			return 0, err
		}
	}
	// A real retry can come before the lease has ended. That matters only if it is then told that the work is done.
	if t.acknowledgesBusy && len(t.locks()) > 0 {
		if err := t.retry(ctx); err != nil {
			return 0, err
		}
	}
	if err := t.endLeases(ctx); err != nil || !t.keysExpire {
		return patience, err
	}
	return patience, t.passDay(ctx)
}

// passDay does what would happen within a day. In that time the service can repair itself, and its keys expire, both in
// Redis and at the provider.
func (t *trial) passDay(ctx context.Context) error {
	if err := t.awaitIdle(ctx, t.Recovery); err != nil {
		return err
	}
	if _, err := t.followUp(ctx); err != nil {
		return err
	}
	t.Gateway.ExpireKeys()
	t.Gateway.UpdateSearchIndex()
	t.record(trace.Event{Kind: trace.KeysExpired})
	return t.remove(ctx, t.expiring(24*time.Hour), trace.LeaseEnded)
}

func (t *trial) webhooksPending() bool {
	return t.WebhooksFollow() && t.Gateway.Events(provider.Pending) != nil
}

// followUp delivers the webhooks that the service has not acknowledged, and lets it reconcile. That happens after the
// retries, because a late webhook leaves a retry more room for harm. refused is the first error of the service.
func (t *trial) followUp(ctx context.Context) (refused, err error) {
	run := func(c service.Command) {
		if err == nil && (!c.IsWebhook() || t.webhooksPending()) {
			r := t.send(t.survivor(), c, false)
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

// endLeases removes the locks that the idle service has left behind, instead of waiting for them to expire.
func (t *trial) endLeases(ctx context.Context) error {
	locks := slices.DeleteFunc(t.locks(), func(c trace.Change) bool { return c.TTL == 0 })
	log := t.run().Log
	redisFailed := log.To(trace.Redis).Where(func(e trace.Event) bool { return e.Kind == trace.Blocked || e.ReplyLost })
	if len(locks) > 0 && t.killed == nil && !t.failedOver && !redisFailed.Any() && t.A.Running() && t.B.Running() {
		since := t.record(trace.Event{Kind: trace.LeftOver, Key: locks[0].Key})
		if t.renewed(ctx, locks[0], since) {
			t.record(trace.Event{Kind: trace.KeptAlive})
			return nil
		}
	}
	return t.remove(ctx, locks, trace.LeaseEnded)
}

// renewed reports whether a lock that was left behind is still being renewed. That takes a part of the lease, so once
// the answer has been no, it is not asked again.
func (t *trial) renewed(ctx context.Context, lock trace.Change, since trace.Event) bool {
	const longest = 11 * time.Second // Redisson renews every 10 s
	if t.renewsNoLocks || t.noRetry || t.Start == "" {
		return false
	}
	t.renewsNoLocks = !t.wait(ctx, min(lock.TTL*2/3, longest), func() bool {
		run := trace.Run{ID: t.id, Log: t.log}
		return t.log.After(since.Index).Where(func(e trace.Event) bool { return t.profile.Renews(run, e) }).Any()
	})
	return !t.renewsNoLocks
}

// pending returns the requests whose callers would ask again. Each caller that has seen a failure gets one retry.
// After that, one success is enough, because they all ask for the same effect.
func (t *trial) pending() (commands []service.Command) {
	if t.noRetry || t.Repeatable {
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, c := range t.Commands() {
		own := slices.DeleteFunc(slices.Clone(t.requests), func(r *request) bool { return r.command.Number != c.Number })
		failed := slices.ContainsFunc(own, func(r *request) bool { return r.err != nil })
		if failed && (t.retries == 0 || own[len(own)-1].err != nil) {
			commands = append(commands, c)
		}
	}
	return commands
}

// retry sends each pending request once.
func (t *trial) retry(ctx context.Context) error {
	for _, c := range t.pending() {
		if t.retryWith != nil {
			c = t.retryWith(t.retries)
		}
		t.send(t.survivor(), c, true)
		if err := t.awaitIdle(ctx, 0); err != nil {
			return err
		}
	}
	t.retries++
	return nil
}

// outcome reads the state once the service is idle.
func (t *trial) outcome(ctx context.Context) (trace.Run, error) {
	for {
		if err := t.awaitIdle(ctx, t.linger); err != nil {
			return trace.Run{}, err
		}
		moved := t.run().Log.Money()
		t.readsState.Store(true)
		state, err := t.ReadState(ctx, t.survivor(), t.id)
		t.readsState.Store(false)
		if err != nil {
			err = t.survivor().Explain(err.Error(), err)
		}
		if run := t.run(); run.Log.Money() == moved || err != nil { // otherwise the service was not idle after all
			run.State = state
			return run, err
		}
	}
}
