package trial

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"lockcost/bench/check/internal/service"
	"lockcost/bench/check/internal/trace"
	"lockcost/env/poll"
)

// WarmUpAll warms up each instance that is not running, or that may have lost its connections.
func (r *Runner) WarmUpAll(ctx context.Context) error {
	for _, in := range []*service.Instance{r.A, r.B} {
		for again := !in.Running() || r.stale[in]; again; again = r.stale[in] {
			t, err := r.WarmUp(ctx, in)
			if err != nil {
				return err
			}
			if err := t.Finish(ctx, 0); err != nil {
				return in.Explain("without any fault, "+err.Error(), err)
			}
		}
	}
	for _, in := range []*service.Instance{r.A, r.B} {
		if r.Profile.Asynchronous && r.standby[in] && !r.tookOver[in] {
			return r.requireTakeOver(ctx, in)
		}
	}
	return nil
}

// requireTakeOver verifies that an instance which gets no jobs is a standby: it must do a job once the other instance
// has been stopped. If its worker were broken instead, every race would pass, because only one worker would take part.
// An instance that fails this test is restarted if one of its processes has exited. Otherwise the search ends.
func (r *Runner) requireTakeOver(ctx context.Context, in *service.Instance) error {
	other, within := r.Service.Other(in), r.Service.Timeout+r.Service.Recovery
	other.Kill()
	t, err := r.probe(ctx, in, within)
	if err == nil {
		err = t.Finish(ctx, 0)
	}
	if err != nil && !in.BlameHelper() {
		message := fmt.Sprintf("the worker of instance %s has done no job, not even within %v after %s was stopped. "+
			"If it exits by design, run it in a loop in --start. If it takes longer to take over, raise --recovery",
			in.Name, within, other.Name)
		return cmp.Or(context.Cause(ctx), in.ExplainNoWork(message, err))
	}
	r.tookOver[in], r.standby[in] = err == nil, false
	return r.WarmUpAll(ctx)
}

// WarmUp starts an instance if it is not running, and sends requests until it has done one. An open port would prove
// less, and a worker behind a queue has none. It returns the trial of that request, which the caller must close.
func (r *Runner) WarmUp(ctx context.Context, in *service.Instance) (*Trial, error) {
	start, timeout := time.Now(), r.Service.Timeout
	if !in.Running() {
		timeout = r.Service.StartTimeout
		if err := r.start(in); err != nil {
			return nil, err
		}
	}
	var last error // why the instance was not ready, to report after Ctrl-C
	for deadline := start.Add(timeout); ; _ = poll.Sleep(ctx, RetryInterval/2) {
		if time.Until(deadline) > r.Service.Timeout && in.Listens() {
			deadline = time.Now().Add(r.Service.Timeout) // the instance is up, so the shorter timeout applies
		}
		// A queue may not exist yet, and then drops the request. So a long wait for one effect is cut into several.
		t, err := r.probe(ctx, in, max(WatchWindow, 2*r.Profile.Settle, time.Since(start)/2))
		if err == nil && !t.ServedBy(in) && in.Running() && time.Since(start) < r.Service.Timeout && !r.standby[in] {
			if err := t.Close(ctx); err != nil { // the other instance's worker has done it
				return nil, err
			}
			_ = poll.Sleep(ctx, rand.N(r.Profile.Settle)) // or its poller would always be the next to look
			continue
		}
		switch {
		case err == nil:
			r.stale[in], r.listens[in], r.standby[in] = false, in.Listens(), !t.ServedBy(in)
			r.CountParts(in)
			return t, nil
		case ctx.Err() != nil && last != nil:
			message := fmt.Sprintf("instance %s was not ready yet: %v", in.Name, last)
			return nil, errors.Join(context.Cause(ctx), in.Explain(message, last))
		case ctx.Err() != nil:
			return nil, context.Cause(ctx)
		case !in.Running():
			return nil, in.Exited()
		case service.NotFound(err) || service.Permanent(err) || r.Service.Start == "":
			return nil, in.Explain(err.Error(), err)
		case time.Now().After(deadline) && in.BlameHelper():
			return r.WarmUp(ctx, in)
		case time.Now().After(deadline):
			limit := "--start-timeout; nothing listens on its $PORT"
			if in.Listens() {
				limit = "--timeout"
			}
			return nil, in.ExplainNoWork(fmt.Sprintf("instance %s has not done a request after %v (%s): %v",
				in.Name, time.Since(start).Round(time.Second), limit, err), err)
		}
		last = err
	}
}

// CountParts has an instance count its processes. If it has lost one, it must show that it can do without.
func (r *Runner) CountParts(in *service.Instance) {
	if in.CountParts() {
		r.stale[in] = true
	}
}

// start starts an instance, and notes why if it has died by itself.
func (r *Runner) start(in *service.Instance) error {
	if death := in.Death(); death != "" {
		r.Deaths = append(r.Deaths, death)
	}
	return in.Start()
}

// probe sends one request to an instance, and returns its trial if the request is done and has had an effect within
// some time.
func (r *Runner) probe(ctx context.Context, in *service.Instance, within time.Duration) (*Trial, error) {
	t, err := r.Begin(ctx, in)
	if err != nil {
		return nil, err
	}
	request := t.Send(in, r.Service.Commands()[0])
	if err = t.Await(ctx, "the command of --request did not end", request.Answered); err == nil {
		err = request.Err()
	}
	if r.Service.Start == "" {
		within = 0 // no worker can do the work later
	}
	effect := func() bool { return t.effects(t.Log()).Any() }
	if err == nil {
		t.Wait(ctx, within, func() bool { return effect() || !in.Running() })
	}
	if err == nil && !effect() {
		err = errors.New("the command of --request has exited with status 0, but the service has changed nothing at " +
			"$LOCKCOST_REDIS, $LOCKCOST_LEDGER or $LOCKCOST_PROVIDER")
	}
	if err != nil {
		return nil, errors.Join(err, t.Close(ctx))
	}
	return t, nil
}

// effects returns the steps which show that a request has been worked on. Once a worker's steps are known, that is the
// last of them with an effect.
func (t *Trial) effects(log trace.Log) trace.Log {
	for _, s := range slices.Backward(t.Profile.Steps[0]) {
		if t.Profile.Asynchronous && s.Event.Modified() {
			return log.Steps().Like(s.Shape)
		}
	}
	return log.Where(trace.Event.Changed)
}

// ServedBy reports whether an instance has taken part in the work. Until its steps are known, a connection must do.
func (t *Trial) ServedBy(in *service.Instance) bool {
	if !t.Profile.Asynchronous {
		return in.Connected()
	}
	return t.effects(t.Log()).At(in.Name).Any()
}

// RestartInstances starts each instance that has died, as a supervisor would, and reports whether there was one. What
// an instance does when it starts belongs to the schedule, since it may resume interrupted work.
func (t *Trial) RestartInstances(ctx context.Context) (restarted bool, _ error) {
	for _, in := range []*service.Instance{t.A, t.B} {
		if in.Running() || t.Log().Of(trace.Restarted).At(in.Name).Any() {
			continue
		}
		event := trace.Event{Kind: trace.Restarted, Instance: in.Name}
		if death := in.Death(); death != "" {
			event.Text = ", because " + death
		}
		t.Record(event)
		restarted = true
		if err := t.Runner.start(in); err != nil {
			return false, err
		}
		t.Runner.stale[in] = true
		up, timeout := in.Connected, WatchWindow // a worker may connect only once it has a job
		if t.Runner.listens[in] {
			up, timeout = in.Listens, t.Service.StartTimeout
		}
		for deadline := time.Now().Add(timeout); in.Running() && !up() && time.Now().Before(deadline); {
			if err := poll.Sleep(ctx, RetryInterval/10); err != nil {
				return false, err
			}
		}
		t.Record(trace.Event{Kind: trace.Noted}) // the service is idle only from here
	}
	return restarted, nil
}
