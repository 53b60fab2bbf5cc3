// Package schedule runs a service's requests in a chosen order of steps, with at most one fault.
//
// A Runner first records serial runs. Each Fault then derives its schedules from the steps of those runs, and the
// Runner plays each schedule on a new thing. This is the bounded search of CHESS (Musuvathi and Qadeer, PLDI 2007),
// with a fault at each intermediate state as in Sieve (Sun et al., OSDI 2022).
package schedule

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"lockcost/bench/internal/poll"
	"lockcost/bench/safety/check/internal/service"
	"lockcost/bench/safety/check/internal/trace"
	"lockcost/bench/safety/check/internal/verdict"
)

// Schedule is an order of steps with at most one fault.
type Schedule struct {
	First, Second service.Command
	At            verdict.Step  // the step of the first request at which the fault strikes
	Until         *verdict.Step // a second step to hold, if the fault has a use for one
}

// Unlikely reports whether the schedule should come after all others.
func (s Schedule) Unlikely() bool { return s.At.Unlikely || s.Until != nil && s.Until.Unlikely }

// Result is a schedule that has been played.
type Result struct {
	Fault string
	Schedule
	Run trace.Run
	verdict.Verdict
}

// Runner plays schedules on a service, one at a time.
type Runner struct {
	*service.Service
	Profile verdict.Profile // set by Learn

	settle     time.Duration // how long the service must be idle before it counts as done
	idlePeriod time.Duration // the longest interval between its steps in the background
	longestGap time.Duration // the longest time without a step during a serial request

	idleWrites map[string]bool // the shapes of the steps in the background that change rows, such as a heartbeat

	acknowledgesBusy bool // a request that finds the lock taken is answered as done
	stale            bool // the instances may have lost their connections
	renewsNoLocks    bool // a lock that a request has left behind was not renewed
}

// Play runs a schedule, and judges it. If the schedule does not happen as planned, it gets a second attempt, because
// the first may have met a connection that an earlier fault had closed.
func (r *Runner) Play(ctx context.Context, f Fault, s Schedule) (Result, error) {
	for attempt := 1; ; attempt++ {
		if err := r.warmUpAll(ctx); err != nil {
			return Result{}, err
		}
		t, err := r.begin(ctx, r.A)
		if err != nil {
			return Result{}, r.A.Explain(err.Error(), err)
		}
		run, d, err := t.perform(ctx, f, s)
		if err = cmp.Or(context.Cause(ctx), err, t.close(ctx)); err != nil {
			t.abandon()
			return Result{}, err
		}
		result := Result{f.Name, s, run, r.Profile.Judge(run)}
		r.stale = r.stale || run.Doubt != ""
		if run.Doubt == "" || result.Harm != "" || d.timedOut || attempt == 2 {
			return result, nil
		}
	}
}

// begin has an instance create a new thing, and starts to observe the service.
func (r *Runner) begin(ctx context.Context, in *service.Instance) (*trial, error) {
	id, err := r.NewThing(ctx, in)
	if err != nil {
		return nil, err
	}
	if err := r.Redis.Prepare(ctx); err != nil {
		return nil, err
	}
	t := &trial{Runner: r, profile: r.Profile, id: id}
	t.ctx, t.cancel = context.WithCancel(ctx)
	r.Observe(t)
	return t, nil
}

// abandon ends the faults, and kills the commands that are still running.
func (t *trial) abandon() {
	t.Observe(nil)
	t.heal()
	t.cancel()
	t.commands.Wait()
}

// close ends a trial, and deletes the keys that could keep the next one out if the lock is the same for all things.
func (t *trial) close(ctx context.Context) error {
	t.abandon()
	return t.remove(ctx, slices.Concat(t.locks(), t.shortLived()), trace.LeaseEnded)
}

// perform injects the fault, and concludes. It returns an error only if the search cannot go on.
func (t *trial) perform(ctx context.Context, f Fault, s Schedule) (run trace.Run, d doubt, err error) {
	if err := f.play(ctx, t, s); err != nil && !errors.As(err, &d) {
		return run, d, err
	}
	run, err = t.conclude(ctx)
	if unfinished, ok := errors.AsType[doubt](err); ok {
		run, d, err = t.run(), cmp.Or(d, unfinished), nil
		run.Unfinished = true
		t.A.Kill() // a request that is stuck could finish during the next trial
		t.B.Kill()
	}
	run.Doubt = d.reason
	// The command for another card is the only one that may not have run before.
	t.cancel()
	t.commands.Wait()
	if i := slices.IndexFunc(t.requests, func(r *request) bool { return service.NotFound(r.err) }); i >= 0 {
		err = t.requests[i].err
	}
	return run, d, err
}

// ending says what happens after a fault.
type ending struct {
	killed     *service.Instance
	failedOver bool
	noRetry    bool
	retries    int // how many rounds of retries there have been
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
	patience, err := t.recover(ctx)
	if err != nil {
		return trace.Run{}, err
	}
	for n, deadline := 0, time.Now().Add(patience); ; n++ {
		if err := t.retry(ctx); err != nil {
			return trace.Run{}, err
		}
		run, err := t.outcome(ctx)
		if err == nil && !t.profile.Incomplete(run) || n > 0 && time.Now().After(deadline) {
			return run, err
		}
		if t.run().Log.Of(trace.KeptAlive).Any() {
			return run, err
		}
		if err := poll.Sleep(ctx, retryInterval); err != nil {
			return run, err
		}
		if t.pending() != nil { // a rate limit or a marker may be what refuses the retries
			if err := t.remove(ctx, t.shortLived(), trace.LeaseEnded); err != nil {
				return run, err
			}
		}
	}
}

// recover ends the fault and waits until the service is idle. It returns how long the service may then take to finish
// the work.
func (t *trial) recover(ctx context.Context) (patience time.Duration, err error) {
	t.heal()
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
	return patience, t.endLeases(ctx)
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
		paid := t.run().Payments()
		t.readsState.Store(true)
		state, err := t.ReadState(ctx, t.survivor(), t.id)
		t.readsState.Store(false)
		if err != nil {
			err = t.survivor().Explain(err.Error(), err)
		}
		if run := t.run(); run.Payments() == paid || err != nil { // otherwise the service was not idle after all
			run.State = state
			return run, err
		}
	}
}

func (r *Runner) warmUpAll(ctx context.Context) error {
	for _, in := range []*service.Instance{r.A, r.B} {
		if in.Running() && !r.stale {
			continue
		}
		t, err := r.warmUp(ctx, in)
		if err != nil {
			return err
		}
		if err := errors.Join(t.awaitIdle(ctx, 0), t.close(ctx)); err != nil {
			return in.Explain("without any fault, "+err.Error(), err)
		}
	}
	r.stale = false
	return nil
}

// warmUp starts an instance if it is not running, and sends requests until one is done. An open port would prove less,
// and a worker behind a queue has none. It returns the trial of that request, which the caller must close.
func (r *Runner) warmUp(ctx context.Context, in *service.Instance) (*trial, error) {
	start, timeout := time.Now(), r.Timeout
	if !in.Running() {
		timeout = r.StartTimeout
		if err := in.Start(); err != nil {
			return nil, err
		}
	}
	var last error // why the instance was not ready, to report after Ctrl-C
	for deadline := start.Add(timeout); ; _ = poll.Sleep(ctx, retryInterval/2) {
		if time.Until(deadline) > r.Timeout && in.Listens() {
			deadline = time.Now().Add(r.Timeout) // the instance is up, so the shorter timeout applies
		}
		t, err := r.probe(ctx, in, deadline)
		switch {
		case err == nil:
			return t, nil
		case ctx.Err() != nil && last != nil:
			message := fmt.Sprintf("instance %s was not ready yet: %v", in.Name, last)
			return nil, errors.Join(context.Cause(ctx), in.Explain(message, last))
		case ctx.Err() != nil:
			return nil, context.Cause(ctx)
		case !in.Running():
			return nil, in.Exited()
		case service.NotFound(err) || r.Start == "":
			return nil, in.Explain(err.Error(), err)
		case time.Now().After(deadline):
			return nil, in.Explain(fmt.Sprintf("instance %s has not done a request after %v: %v%s",
				in.Name, time.Since(start).Round(time.Second), err, r.stubProblem()), err)
		}
		last = err
	}
}

// probe sends one request to an instance, and returns its trial if the request is done and has had an effect.
func (r *Runner) probe(ctx context.Context, in *service.Instance, deadline time.Time) (*trial, error) {
	t, err := r.begin(ctx, in)
	if err != nil {
		return nil, err
	}
	request := t.send(in, r.Commands()[0], false)
	if err = t.await(ctx, "the command of --request did not end", func() bool { return request.answered }); err == nil {
		err = request.err
	}
	if r.Start == "" {
		deadline = time.Now() // no worker can do the work later
	} else if time.Until(deadline) > r.Timeout && in.Listens() {
		deadline = time.Now().Add(r.Timeout)
	}
	effect := func() bool { return in.Connected() && t.log.Where(trace.Event.Changed).Any() }
	if err == nil {
		t.wait(ctx, time.Until(deadline), func() bool { return effect() || !in.Running() })
	}
	if err == nil && !t.now(effect) {
		err = errors.New("the command of --request has exited with status 0, but the service has changed nothing at " +
			"$LOCKCOST_REDIS, $LOCKCOST_LEDGER or $LOCKCOST_PROVIDER")
	}
	if err != nil {
		return nil, errors.Join(err, t.close(ctx))
	}
	return t, nil
}
