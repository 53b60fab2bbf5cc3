package schedule

import (
	"context"
	"fmt"
	"slices"
	"time"

	"lockcost/bench/check/internal/service"
	"lockcost/bench/check/internal/trace"
	"lockcost/env/poll"
)

// unplanned is the error for a schedule that has not happened as planned.
type unplanned struct {
	reason   string
	timedOut bool // so that another attempt would take long
	void     bool // a caller may have been told "done" by mistake, so that not even harm counts
}

func (d unplanned) Error() string { return d.reason }

func unplannedf(format string, args ...any) error {
	return unplanned{reason: fmt.Sprintf(format, args...)}
}

func timedOutf(format string, args ...any) error {
	return unplanned{reason: fmt.Sprintf(format, args...), timedOut: true}
}

// wait reports whether the condition has become true within the timeout. The condition is called with t.mu held.
func (t *trial) wait(ctx context.Context, timeout time.Duration, condition func() bool) bool {
	for deadline := time.Now().Add(timeout); ; {
		t.mu.Lock()
		// A condition may read the whole log, and the service's steps wait meanwhile. So a long log is read less often.
		met, interval := condition(), 5*time.Millisecond*time.Duration(1+min(len(t.log)/100, 10))
		t.mu.Unlock()
		if met || time.Now().After(deadline) || poll.Sleep(ctx, interval) != nil {
			return met
		}
	}
}

// await is wait with the user's timeout. problem says what has happened if the condition stays false.
func (t *trial) await(ctx context.Context, problem string, condition func() bool) error {
	if t.wait(ctx, t.Timeout, condition) {
		return nil
	}
	return timedOutf("%s within %v (--timeout)", problem, t.Timeout)
}

// now evaluates a condition once.
func (t *trial) now(condition func() bool) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return condition()
}

// quiet reports whether nothing has happened for some time, and no step is waiting for its server.
func (t *trial) quiet(d time.Duration) bool {
	atServer := func(x *exchange) bool { return !x.sent.IsZero() }
	return time.Since(t.active) >= d && !slices.ContainsFunc(t.inFlight, atServer)
}

// finished reports whether a request has been answered, and the work that it has started is over.
func (t *trial) finished(r *request) bool { return r.answered && t.quiet(t.profile.Settle) }

// errLockedOut ends a schedule in which a request waits for a lock that nobody will release.
var errLockedOut = unplanned{reason: "a request waits for a lock that does not expire", timedOut: true}

// awaitAnswers waits until all requests are answered. If those that are left all wait for a lock, none of them can
// release it, so its lease is skipped.
func (t *trial) awaitAnswers(ctx context.Context) error {
	var waiting time.Time // since when
	for deadline := time.Now().Add(t.Timeout); time.Now().Before(deadline) && ctx.Err() == nil; {
		if t.wait(ctx, blockedAfter, func() bool { return t.unanswered() == nil }) {
			return nil
		}
		lock, waits := t.awaitedLock()
		if !waits {
			waiting = time.Time{}
			continue
		}
		if waiting.IsZero() {
			waiting = time.Now()
			continue // the holder may be about to release it
		}
		skipped, err := t.outwait(ctx, func(k trace.LiveKey) bool { return k.Key == lock.Key })
		if err != nil {
			return err
		}
		if !skipped && time.Since(waiting) > max(t.Recovery, lockWait) {
			t.record(trace.Event{Kind: trace.LockedOut, Key: lock.Key})
			return errLockedOut
		}
	}
	return timedOutf("a request was not answered within %v (--timeout)", t.Timeout)
}

// lockWait is how long a request may wait for a lock that never expires, in case it gives up and goes on without it.
const lockWait = 10 * time.Second

// unanswered returns the requests that are still running. The caller must hold t.mu.
func (t *trial) unanswered() (running []*request) {
	for _, r := range t.requests {
		if !r.answered {
			running = append(running, r)
		}
	}
	return running
}

// awaitedLock returns the lock by which every running request was last refused, if there is one, and no worker can be
// holding it.
func (t *trial) awaitedLock() (lock trace.LiveKey, waits bool) {
	locks := t.leftLocks()
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.profile.Asynchronous && t.killed == nil || t.log.Of(trace.Burst).Any() {
		return lock, false
	}
	for _, r := range t.unanswered() {
		last := t.log.Steps().By(r.number).Last()
		i := slices.IndexFunc(locks, func(k trace.LiveKey) bool { return k.Name == last.Step.Key })
		// A request that holds the lock may have sent a command that changes nothing, but not that of an acquire.
		if i < 0 || last.Modified() || last.Reply.Error != "" || !t.profile.Acquires(last.Shape) {
			return lock, false
		}
		lock, waits = locks[i], true
	}
	return lock, waits
}

// awaitIdle waits until all requests are answered, and nothing has happened for at least d.
func (t *trial) awaitIdle(ctx context.Context, d time.Duration) error {
	if err := t.awaitAnswers(ctx); err != nil {
		return err
	}
	d = max(d, t.profile.Settle)
	if t.wait(ctx, t.Timeout+d, func() bool { return t.quiet(d) }) {
		return nil
	}
	return t.neverIdle()
}

// neverIdle returns the error for a service that keeps making steps.
func (t *trial) neverIdle() error {
	reason := fmt.Sprintf("the service did not become idle within %v (--timeout)", t.Timeout)
	t.mu.Lock()
	defer t.mu.Unlock()
	last := t.log.Of(trace.Executed, trace.Blocked).Where(func(e trace.Event) bool { return !e.Background }).Last()
	if len(t.inFlight) > 0 && time.Since(t.active) > t.profile.Settle {
		reason += ". This step has no reply yet: " + t.inFlight[0].event.Step.Text
	} else if last.Kind != 0 {
		reason += ". It keeps sending " + last.Step.Text
	}
	return unplanned{reason: reason, timedOut: true}
}

// sendAndHold sends the first request, and returns when it is held at the schedule's step.
func (t *trial) sendAndHold(ctx context.Context, s Schedule, after bool) (*breakpoint, *request, error) {
	if err := t.precede(ctx, s); err != nil {
		return nil, nil, err
	}
	b := t.breakAt(breakpoint{Position: s.At.Position, after: after})
	r := t.send(t.A, s.First)
	err := t.await(ctx, "the request did not get to its step", func() bool {
		// The step is expected, so a worker that is slower than in the serial runs gets more time.
		return b.instance != nil || r.answered && t.quiet(t.profile.Settle+silentAfter)
	})
	if err == nil && !t.reached(b) {
		err = unplannedf("the request ended before it got to %s", s.At.Event.Step.Text)
	}
	return b, r, err
}

// precede runs the user's request to its end, if the schedule is about the webhooks that follow it.
func (t *trial) precede(ctx context.Context, s Schedule) error {
	if s.First.Number != trace.FollowUp {
		return nil
	}
	t.send(t.A, t.Commands()[0])
	return t.awaitIdle(ctx, 0)
}

func (t *trial) reached(b *breakpoint) bool { return t.now(func() bool { return b.instance != nil }) }

// Holding a step takes real time, in which leases run out. So a request that waits must be recognized early.
const (
	// blockedAfter is how long a step must go without a reply, or a request must be silent after a failed acquire.
	blockedAfter = 250 * time.Millisecond
	// silentAfter is how long a request must be silent for no visible reason.
	silentAfter = 2 * time.Second
	// spins is how many times a request must repeat a step beyond what a serial run does.
	spins = 2
)

// awaitStop waits until a request has ended, waits for another, or is held at a breakpoint. If it has been silent for
// the given time, it counts as waiting.
func (t *trial) awaitStop(ctx context.Context, r *request, silence time.Duration) error {
	from, since := t.run().Log.Last().Index, time.Now()
	return t.await(ctx, "a request neither ended nor waited", func() bool {
		if slices.ContainsFunc(t.breakpoints, func(b *breakpoint) bool { return b.holds(r) }) {
			return true
		}
		if i := slices.IndexFunc(t.inFlight, func(x *exchange) bool { return x.event.Request == r.number }); i >= 0 {
			x, patience := t.inFlight[i], blockedAfter
			if x.event.Step.Kind == trace.Read { // it is more likely to be slow than to wait for a lock
				patience = max(patience, silence)
			}
			return !x.sent.IsZero() && min(time.Since(x.sent), time.Since(since)) >= patience
		}
		steps := t.log.Steps().By(r.number)
		last := steps.Last()
		silent := min(time.Since(since), time.Since(t.start.Add(last.At)))
		switch {
		case len(steps.After(from).Like(last.Shape)) >= t.profile.Count(last.Shape)+spins && !last.Durable():
			return true
		case r.answered && !t.profile.Asynchronous && r.command.Number != trace.FollowUp:
			return true
		case r.answered:
			patience, made := t.profile.Settle, t.effects().After(from)
			complete := made.Any() && len(made) >= t.profile.Count(made[0].Shape)
			if t.profile.Asynchronous && !complete && !t.refusedByLock(last) {
				// The job may have nothing to do, or its worker may only be slow.
				patience = max(patience+silence, t.profile.LongestGap)
			}
			return min(silent, time.Since(t.active)) >= patience
		case t.refusedByLock(last):
			return silent >= blockedAfter
		}
		return silent >= max(silence, 3*t.profile.LongestGap)
	})
}

// refusedByLock reports whether a step is a command on a lock that has changed nothing, as a failed acquire is. The
// caller must hold t.mu.
func (t *trial) refusedByLock(e trace.Event) bool {
	return e.RedisNoOp() && t.lockKeys[e.Step.Key]
}

// contend sends the second request to an instance, and lets it run until it stops. It verifies that the request has
// got far enough to meet the first.
func (t *trial) contend(ctx context.Context, in *service.Instance, c service.Command) (*request, error) {
	before := t.OutsideSteps()
	r := t.send(in, c)
	if err := t.awaitStop(ctx, r, silentAfter); err != nil {
		return r, err
	}
	met := t.now(func() bool {
		// A queue may drop the job as a duplicate, or keep it until the first is done.
		enqueued := t.profile.Asynchronous && r.answered && r.err == nil && t.OutsideSteps() > before
		ignored := c.IsWebhook() && r.answered && r.err == nil // the service may have no use for these events
		waits := slices.ContainsFunc(t.inFlight, func(x *exchange) bool { return x.event.Request == r.number })
		return enqueued || ignored || waits || t.profile.Arrived(trace.Run{ID: t.id, Log: t.log}, r.number)
	})
	if !met {
		return r, unplannedf("the second request did not get to the lock or the data. If it has met a rate limit, raise " +
			"that limit in --start. If it has met a lock in another Redis, use $LOCKCOST_REDIS")
	}
	return r, nil
}
