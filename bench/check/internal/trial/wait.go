package trial

import (
	"context"
	"fmt"
	"slices"
	"time"

	"lockcost/bench/check/internal/service"
	"lockcost/bench/check/internal/trace"
	"lockcost/bench/check/internal/verdict"
	"lockcost/env/poll"
)

// Unplanned is the error for a schedule that has not happened as planned.
type Unplanned struct {
	Reason   string
	TimedOut bool // so that another attempt would take long
	Void     bool // a caller may have been told "done" by mistake, so that not even harm counts
}

func (d Unplanned) Error() string { return d.Reason }

// Unplannedf returns an Unplanned error.
func Unplannedf(format string, args ...any) error {
	return Unplanned{Reason: fmt.Sprintf(format, args...)}
}

// TimedOutf is like Unplannedf after a timeout.
func TimedOutf(format string, args ...any) error {
	return Unplanned{Reason: fmt.Sprintf(format, args...), TimedOut: true}
}

// Wait reports whether the condition has become true within the timeout.
func (t *Trial) Wait(ctx context.Context, timeout time.Duration, condition func() bool) bool {
	for deadline := time.Now().Add(timeout); ; {
		// A condition may read the whole log, so a long log is read less often.
		met, interval := condition(), 5*time.Millisecond*time.Duration(1+min(len(t.Log())/100, 10))
		if met || time.Now().After(deadline) || poll.Sleep(ctx, interval) != nil {
			return met
		}
	}
}

// Await is Wait with the user's timeout. problem says what has happened if the condition stays false.
func (t *Trial) Await(ctx context.Context, problem string, condition func() bool) error {
	if t.Wait(ctx, t.Service.Timeout, condition) {
		return nil
	}
	return TimedOutf("%s within %v (--timeout)", problem, t.Service.Timeout)
}

// Quiet reports whether nothing has happened for some time, and no step is waiting for its server.
func (t *Trial) Quiet(d time.Duration) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	atServer := func(x *pendingStep) bool { return !x.sent.IsZero() }
	return time.Since(t.active) >= d && !slices.ContainsFunc(t.inFlight, atServer)
}

// Finished reports whether a request has been answered, and the work that it has started is over.
func (t *Trial) Finished(r *Request) bool { return r.Answered() && t.Quiet(t.Profile.Settle) }

// ErrLockedOut ends a schedule in which a request waits for a lock that nobody will release.
var ErrLockedOut = Unplanned{Reason: "a request waits for a lock that does not expire", TimedOut: true}

// awaitAnswers waits until all requests are answered. If those that are left all wait for a lock, none of them can
// release it, so its lease is skipped.
func (t *Trial) awaitAnswers(ctx context.Context) error {
	var waiting time.Time // since when
	for deadline := time.Now().Add(t.Service.Timeout); time.Now().Before(deadline) && ctx.Err() == nil; {
		if t.Wait(ctx, BlockedAfter, func() bool { return len(t.unanswered()) == 0 }) {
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
		skipped, err := t.Outwait(ctx, func(k trace.LiveKey) bool { return k.Key == lock.Key })
		if err != nil {
			return err
		}
		if !skipped && time.Since(waiting) > max(t.Service.Recovery, lockWait) {
			t.Record(trace.Event{Kind: trace.LockedOut, Key: lock.Key})
			return ErrLockedOut
		}
	}
	return TimedOutf("a request was not answered within %v (--timeout)", t.Service.Timeout)
}

// lockWait is how long a request may wait for a lock that never expires, in case it gives up and goes on without it.
const lockWait = 10 * time.Second

// unanswered returns the requests that are still running.
func (t *Trial) unanswered() []*Request {
	return slices.DeleteFunc(slices.Clone(t.Requests()), (*Request).Answered)
}

// awaitedLock returns the lock by which every running request was last refused, if there is one, and no worker can be
// holding it.
func (t *Trial) awaitedLock() (lock trace.LiveKey, waits bool) {
	locks, log := t.leftLocks(), t.Log()
	if t.Profile.Asynchronous && !log.Of(trace.Killed).Any() || log.Of(trace.Burst).Any() {
		return lock, false
	}
	for _, r := range t.unanswered() {
		last := log.Steps().By(r.Number).Last()
		i := slices.IndexFunc(locks, func(k trace.LiveKey) bool { return k.Name == last.Step.Key })
		// A request that holds the lock may have sent a command that changes nothing, but not that of an acquire.
		if i < 0 || last.Modified() || last.Reply.Error != "" || !t.Profile.Acquires(last.Shape) {
			return lock, false
		}
		lock, waits = locks[i], true
	}
	return lock, waits
}

// AwaitIdle waits until all requests are answered, and nothing has happened for at least d.
func (t *Trial) AwaitIdle(ctx context.Context, d time.Duration) error {
	if err := t.awaitAnswers(ctx); err != nil {
		return err
	}
	d = max(d, t.Profile.Settle)
	if t.Wait(ctx, t.Service.Timeout+d, func() bool { return t.Quiet(d) }) {
		return nil
	}
	return t.NeverIdle()
}

// NeverIdle returns the error for a service that keeps making steps.
func (t *Trial) NeverIdle() error {
	reason := fmt.Sprintf("the service did not become idle within %v (--timeout)", t.Service.Timeout)
	t.mu.Lock()
	defer t.mu.Unlock()
	last := t.log.Of(trace.Executed, trace.Blocked).Where(func(e trace.Event) bool { return !e.Background() }).Last()
	if len(t.inFlight) > 0 && time.Since(t.active) > t.Profile.Settle {
		reason += ". This step has no reply yet: " + t.inFlight[0].event.Step.Text
	} else if last.Kind != 0 {
		reason += ". It keeps sending " + last.Step.Text
	}
	return Unplanned{Reason: reason, TimedOut: true}
}

// Hold sends a request to A, and returns when it is held before a step, or before that step's reply.
func (t *Trial) Hold(
	ctx context.Context, c service.Command, at verdict.Step, reply bool,
) (*Breakpoint, *Request, error) {
	b := t.BreakAt(Breakpoint{Position: at.Position, After: reply})
	r := t.Send(t.A, c)
	err := t.Await(ctx, "the request did not get to its step", func() bool {
		// The step is expected, so a worker that is slower than in the serial runs gets more time.
		return b.Reached() || r.Answered() && t.Quiet(t.Profile.Settle+SilentAfter)
	})
	if err == nil && !b.Reached() {
		err = Unplannedf("the request ended before it got to %s", at.Event.Step.Text)
	}
	return b, r, err
}

// Holding a step takes real time, in which leases run out. So a request that waits must be recognized early.
const (
	// BlockedAfter is how long a step must go without a reply, or a request must be silent after a failed acquire.
	BlockedAfter = 250 * time.Millisecond
	// SilentAfter is how long a request must be silent for no visible reason.
	SilentAfter = 2 * time.Second
)

// AwaitStop waits until a request has ended, waits for another, or is held at a breakpoint. If it has been silent for
// the given time, it counts as waiting.
func (t *Trial) AwaitStop(ctx context.Context, r *Request, silence time.Duration) error {
	from, since := t.Log().Last().Index, time.Now()
	return t.Await(ctx, "a request neither ended nor waited", func() bool {
		t.mu.Lock()
		defer t.mu.Unlock()
		if slices.ContainsFunc(t.breakpoints, func(b *Breakpoint) bool { return b.holds(r) }) {
			return true
		}
		if i := slices.IndexFunc(t.inFlight, func(x *pendingStep) bool { return x.event.Request == r.Number }); i >= 0 {
			x, patience := t.inFlight[i], BlockedAfter
			if x.event.Step.Kind == trace.Read { // it is more likely to be slow than to wait for a lock
				patience = max(patience, silence)
			}
			return !x.sent.IsZero() && min(time.Since(x.sent), time.Since(since)) >= patience
		}
		steps := t.log.Steps().By(r.Number)
		last := steps.Last()
		silent := min(time.Since(since), time.Since(t.start.Add(last.At)))
		switch {
		case len(steps.After(from).Like(last.Shape)) >= t.Profile.Count(last.Shape)+verdict.Spins && !last.Durable():
			return true
		case r.answered && !t.Profile.Asynchronous && r.Command.Number != trace.FollowUp:
			return true
		case r.answered:
			patience, made := t.Profile.Settle, t.effects(t.log).After(from)
			complete := made.Any() && len(made) >= t.Profile.Count(made[0].Shape)
			if t.Profile.Asynchronous && !complete && !t.Profile.RefusedByLock(t.log, r.Number) {
				// The job may have nothing to do, or its worker may only be slow.
				patience = max(patience+silence, t.Profile.LongestGap)
			}
			return min(silent, time.Since(t.active)) >= patience
		case t.Profile.RefusedByLock(t.log, r.Number):
			return silent >= BlockedAfter
		}
		return silent >= max(silence, 3*t.Profile.LongestGap)
	})
}

// Contend sends the second request to an instance, and lets it run until it stops. It verifies that the request has
// got far enough to meet the first.
func (t *Trial) Contend(ctx context.Context, in *service.Instance, c service.Command) (*Request, error) {
	before := t.Service.OutsideSteps()
	r := t.Send(in, c)
	if err := t.AwaitStop(ctx, r, SilentAfter); err != nil {
		return r, err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	// A queue may drop the job as a duplicate, or keep it until the first is done.
	enqueued := t.Profile.Asynchronous && r.answered && r.err == nil && t.Service.OutsideSteps() > before
	ignored := c.IsWebhook() && r.answered && r.err == nil // the service may have no use for these events
	waits := slices.ContainsFunc(t.inFlight, func(x *pendingStep) bool { return x.event.Request == r.Number })
	if !enqueued && !ignored && !waits && !t.Profile.Arrived(trace.Run{ID: t.ID, Log: t.log}, r.Number) {
		return r, Unplannedf("the second request did not get to the lock or the data. If it has met a rate limit, raise " +
			"that limit in --start. If it has met a lock in another Redis, use $LOCKCOST_REDIS")
	}
	return r, nil
}
