package schedule

import (
	"cmp"
	"context"
	"slices"

	"lockcost/bench/check/internal/service"
	"lockcost/bench/check/internal/trace"
	"lockcost/bench/check/internal/verdict"
)

// A serial run does not show whether a key is a lock, or whether the answer waits for a write. The functions in this
// file find that out by holding a request.

// learnLocks adds the keys that a request wins with NX, and those that prove to keep a second request out.
func (r *Runner) learnLocks(ctx context.Context, c service.Command, runs ...trace.Run) error {
	var suspects []verdict.Lock
	add := func(locks *[]verdict.Lock, found []verdict.Lock) {
		for _, lock := range found {
			if !slices.ContainsFunc(slices.Concat(r.Profile.Locks, suspects), lock.Same) {
				*locks = append(slices.Clip(*locks), lock)
			}
		}
	}
	for _, run := range runs {
		won, suspected := verdict.FindLocks(run)
		add(&r.Profile.Locks, won)
		add(&suspects, suspected)
	}
	keepsOut := map[string]bool{} // by shape, because one script may take several locks
	for _, lock := range suspects {
		if _, tried := keepsOut[lock.Shape]; !tried {
			var err error
			if keepsOut[lock.Shape], err = r.probeLock(ctx, c, lock); err != nil {
				return err
			}
		}
		if keepsOut[lock.Shape] {
			r.Profile.Locks = append(slices.Clip(r.Profile.Locks), lock)
		}
	}
	return nil
}

// probeLock holds a request once it has written a key, and reports whether that key keeps a second request out.
func (r *Runner) probeLock(ctx context.Context, c service.Command, lock verdict.Lock) (keepsOut bool, _ error) {
	t, err := r.begin(ctx, r.A)
	if err != nil {
		return false, err
	}
	defer t.abandon()
	at := verdict.Step{Position: verdict.Position{Shape: lock.Shape, Occurrence: 1}}
	if b, _, err := t.sendAndHold(ctx, Schedule{First: c, At: at}, true); err == nil {
		if err := t.loseClaims(ctx); err != nil { // an outer lock would keep the second request from this key
			return false, err
		}
		_ = t.awaitStop(ctx, t.send(r.Other(b.instance), c), silentAfter) // finish reports a service that hangs
		keepsOut = verdict.KeepsOut(lock, t.run())
	}
	return keepsOut, t.finish(ctx, 0)
}

// learnLateSteps finds out which writes the answer does not wait for, by holding them from the last one backward. The
// service is asynchronous if the outcome depends on one of those. It does not on an audit row or a receipt.
func (r *Runner) learnLateSteps(ctx context.Context, c service.Command, serial trace.Run) error {
	steps := slices.Clone(r.Profile.Steps[c.Number])
	for i, s := range slices.Backward(steps) {
		known := r.Profile.Asynchronous && s.Late
		if r.Start == "" || known || !s.Event.Durable() || s.Omitted || r.Profile.OnLock(s) {
			continue
		}
		answered, final, err := r.holdWrite(ctx, c, s, serial)
		if err != nil {
			return err
		}
		steps[i].Late = answered
		if answered && !final {
			r.Profile.Asynchronous = true
			r.Profile.Settle = cmp.Or(r.Settle, max(r.Profile.Settle, minLateSettle))
		}
		// A write that the answer waits for is the request's own, but a thread of the service may have overtaken it.
		if !answered && !slices.ContainsFunc(steps[:i], func(s verdict.Step) bool { return s.Late }) {
			break
		}
	}
	r.Profile.Steps[c.Number] = steps
	return nil
}

// holdWrite holds a step of a request. It reports whether the request is answered all the same, and if so, whether the
// outcome is then what it is without the hold.
func (r *Runner) holdWrite(
	ctx context.Context, c service.Command, s verdict.Step, serial trace.Run,
) (answered, final bool, _ error) {
	t, err := r.begin(ctx, r.A)
	if err != nil {
		return false, false, err
	}
	defer t.abandon()
	b, request, err := t.sendAndHold(ctx, Schedule{First: c, At: s}, false)
	if err != nil {
		return s.Late, true, t.finish(ctx, 0)
	}
	patience := max(minLateSettle, 3*r.Profile.LongestGap)
	if answered = t.wait(ctx, patience, func() bool { return request.answered && request.err == nil }); answered {
		state, failed := t.readState(ctx) // it fails if it has to wait for the held step
		money := t.run().Log.Money()
		t.release(b)
		if err := t.awaitIdle(ctx, 0); err != nil {
			return false, false, err
		}
		later, err := t.readState(ctx)
		if err != nil {
			return false, false, err
		}
		// A poller's step has taken effect by the time it is held, and nothing but a poller would have made it.
		final = failed == nil && state == later && money == serial.Log.Money() && !s.Event.Polled
	}
	return answered, final, t.finish(ctx, 2*r.Profile.LongestGap)
}
