package schedule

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

// warmUpAll warms up each instance that is not running, or that may have lost its connections.
func (r *Runner) warmUpAll(ctx context.Context) error {
	for _, in := range []*service.Instance{r.A, r.B} {
		for again := !in.Running() || r.stale[in]; again; again = r.stale[in] {
			t, err := r.warmUp(ctx, in)
			if err != nil {
				return err
			}
			if err := t.finish(ctx, 0); err != nil {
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
	other, within := r.Other(in), r.Timeout+r.Recovery
	other.Kill()
	t, err := r.probe(ctx, in, within)
	if err == nil {
		err = t.finish(ctx, 0)
	}
	if err != nil && !in.BlameHelper() {
		message := fmt.Sprintf("the worker of instance %s has done no job, not even within %v after %s was stopped. "+
			"If it exits by design, run it in a loop in --start. If it takes longer to take over, raise --recovery",
			in.Name, within, other.Name)
		return cmp.Or(context.Cause(ctx), in.ExplainNoWork(message, err))
	}
	r.tookOver[in], r.standby[in] = err == nil, false
	return r.warmUpAll(ctx)
}

// warmUp starts an instance if it is not running, and sends requests until it has done one. An open port would prove
// less, and a worker behind a queue has none. It returns the trial of that request, which the caller must close.
func (r *Runner) warmUp(ctx context.Context, in *service.Instance) (*trial, error) {
	start, timeout := time.Now(), r.Timeout
	if !in.Running() {
		timeout = r.StartTimeout
		if err := r.start(in); err != nil {
			return nil, err
		}
	}
	var last error // why the instance was not ready, to report after Ctrl-C
	for deadline := start.Add(timeout); ; _ = poll.Sleep(ctx, retryInterval/2) {
		if time.Until(deadline) > r.Timeout && in.Listens() {
			deadline = time.Now().Add(r.Timeout) // the instance is up, so the shorter timeout applies
		}
		// A queue may not exist yet, and then drops the request. So a long wait for one effect is cut into several.
		t, err := r.probe(ctx, in, max(watchWindow, 2*r.Profile.Settle, time.Since(start)/2))
		if err == nil && !t.servedBy(in) && in.Running() && time.Since(start) < r.Timeout && !r.standby[in] {
			if err := t.close(ctx); err != nil { // the other instance's worker has done it
				return nil, err
			}
			_ = poll.Sleep(ctx, rand.N(r.Profile.Settle)) // or its poller would always be the next to look
			continue
		}
		switch {
		case err == nil:
			r.stale[in], r.listens[in], r.standby[in] = false, in.Listens(), !t.servedBy(in)
			r.countParts(in)
			return t, nil
		case ctx.Err() != nil && last != nil:
			message := fmt.Sprintf("instance %s was not ready yet: %v", in.Name, last)
			return nil, errors.Join(context.Cause(ctx), in.Explain(message, last))
		case ctx.Err() != nil:
			return nil, context.Cause(ctx)
		case !in.Running():
			return nil, in.Exited()
		case service.NotFound(err) || service.Permanent(err) || r.Start == "":
			return nil, in.Explain(err.Error(), err)
		case time.Now().After(deadline) && in.BlameHelper():
			return r.warmUp(ctx, in)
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

// countParts has an instance count its processes. If it has lost one, it must show that it can do without.
func (r *Runner) countParts(in *service.Instance) {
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
func (r *Runner) probe(ctx context.Context, in *service.Instance, within time.Duration) (*trial, error) {
	t, err := r.begin(ctx, in)
	if err != nil {
		return nil, err
	}
	request := t.send(in, r.Commands()[0])
	if err = t.await(ctx, "the command of --request did not end", func() bool { return request.answered }); err == nil {
		err = request.err
	}
	if r.Start == "" {
		within = 0 // no worker can do the work later
	}
	effect := func() bool { return t.effects().Any() }
	if err == nil {
		t.wait(ctx, within, func() bool { return effect() || !in.Running() })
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

// effects returns the steps which show that a request has been worked on. Once a worker's steps are known, that is the
// last of them with an effect. The caller must hold t.mu.
func (t *trial) effects() trace.Log {
	for _, s := range slices.Backward(t.profile.Steps[0]) {
		if t.profile.Asynchronous && s.Event.Modified() {
			return t.log.Steps().Like(s.Shape)
		}
	}
	return t.log.Where(trace.Event.Changed)
}

// servedBy reports whether an instance has taken part in the work. Until its steps are known, a connection must do.
func (t *trial) servedBy(in *service.Instance) bool {
	return t.now(func() bool {
		if !t.profile.Asynchronous {
			return in.Connected()
		}
		return t.effects().Where(func(e trace.Event) bool { return e.Instance == in.Name }).Any()
	})
}
