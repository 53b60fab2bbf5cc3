package learn

import (
	"cmp"
	"context"
	"slices"

	"lockcost/bench/check/internal/service"
	"lockcost/bench/check/internal/trace"
	"lockcost/bench/check/internal/trial"
	"lockcost/bench/check/internal/verdict"
)

// A serial run does not show whether a key is a lock, or whether the answer waits for a write. The functions in this
// file find that out by holding a request.

// learnLocks adds the keys that a request wins with NX, and those that prove to keep a second request out.
func (l *learner) learnLocks(ctx context.Context, c service.Command, runs ...trace.Run) error {
	var suspects []verdict.Lock
	add := func(locks *[]verdict.Lock, found []verdict.Lock) {
		for _, lock := range found {
			if !slices.ContainsFunc(slices.Concat(l.Profile.Locks, suspects), lock.Same) {
				*locks = append(slices.Clip(*locks), lock)
			}
		}
	}
	for _, run := range runs {
		won, suspected := verdict.FindLocks(run)
		add(&l.Profile.Locks, won)
		add(&suspects, suspected)
	}
	keepsOut := map[string]bool{} // by shape, because one script may take several locks
	for _, lock := range suspects {
		if _, tried := keepsOut[lock.Shape]; !tried {
			var err error
			if keepsOut[lock.Shape], err = l.probeLock(ctx, c, lock); err != nil {
				return err
			}
		}
		if keepsOut[lock.Shape] {
			l.Profile.Locks = append(slices.Clip(l.Profile.Locks), lock)
		}
	}
	return nil
}

// probeLock holds a request once it has written a key, and reports whether that key keeps a second request out.
func (l *learner) probeLock(ctx context.Context, c service.Command, lock verdict.Lock) (keepsOut bool, _ error) {
	t, err := l.Begin(ctx, l.A)
	if err != nil {
		return false, err
	}
	defer t.Abandon()
	at := verdict.Step{Position: verdict.Position{Shape: lock.Shape, Occurrence: 1}}
	if b, _, err := t.Hold(ctx, c, at, true); err == nil {
		if err := t.LoseClaims(ctx); err != nil { // an outer lock would keep the second request from this key
			return false, err
		}
		_ = t.AwaitStop(ctx, t.Send(l.Service.Other(b.Holder()), c), trial.SilentAfter) // Finish reports a service that hangs
		keepsOut = verdict.KeepsOut(lock, t.Run())
	}
	return keepsOut, t.Finish(ctx, 0)
}

// learnLateSteps finds out which writes the answer does not wait for, by holding them from the last one backward. The
// service is asynchronous if the outcome depends on one of those. It does not on an audit row or a receipt.
func (l *learner) learnLateSteps(ctx context.Context, c service.Command, serial trace.Run) error {
	steps := slices.Clone(l.Profile.Steps[c.Number])
	for i, s := range slices.Backward(steps) {
		known := l.Profile.Asynchronous && s.Late
		if l.Service.Start == "" || known || !s.Event.Durable() || s.Omitted || l.Profile.OnLock(s) {
			continue
		}
		answered, final, err := l.holdWrite(ctx, c, s, serial)
		if err != nil {
			return err
		}
		steps[i].Late = answered
		if answered && !final {
			l.Profile.Asynchronous = true
			l.Profile.Settle = cmp.Or(l.Service.Settle, max(l.Profile.Settle, trial.MinLateSettle))
		}
		// A write that the answer waits for is the request's own, but a thread of the service may have overtaken it.
		if !answered && !slices.ContainsFunc(steps[:i], func(s verdict.Step) bool { return s.Late }) {
			break
		}
	}
	l.Profile.Steps[c.Number] = steps
	return nil
}

// holdWrite holds a step of a request. It reports whether the request is answered all the same, and if so, whether the
// outcome is then what it is without the hold.
func (l *learner) holdWrite(
	ctx context.Context, c service.Command, s verdict.Step, serial trace.Run,
) (answered, final bool, _ error) {
	t, err := l.Begin(ctx, l.A)
	if err != nil {
		return false, false, err
	}
	defer t.Abandon()
	b, request, err := t.Hold(ctx, c, s, false)
	if err != nil {
		return s.Late, true, t.Finish(ctx, 0)
	}
	patience := max(trial.MinLateSettle, 3*l.Profile.LongestGap)
	if answered = t.Wait(ctx, patience, func() bool { return request.Answered() && request.Err() == nil }); answered {
		state, failed := t.ReadState(ctx) // it fails if it has to wait for the held step
		money := t.Log().Money()
		t.Release(b)
		if err := t.AwaitIdle(ctx, 0); err != nil {
			return false, false, err
		}
		later, err := t.ReadState(ctx)
		if err != nil {
			return false, false, err
		}
		// A poller's step has taken effect by the time it is held, and nothing but a poller would have made it.
		final = failed == nil && state == later && money == serial.Log.Money() && !s.Event.Polled()
	}
	return answered, final, t.Finish(ctx, 2*l.Profile.LongestGap)
}
