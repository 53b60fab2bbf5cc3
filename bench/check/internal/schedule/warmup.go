package schedule

import (
	"context"
	"errors"
	"fmt"
	"time"

	"lockcost/bench/check/internal/service"
	"lockcost/bench/check/internal/trace"
	"lockcost/env/poll"
)

// warmUpAll warms up each instance that is not running, or that may have lost its connections.
func (r *Runner) warmUpAll(ctx context.Context) error {
	for _, in := range []*service.Instance{r.A, r.B} {
		if in.Running() && !r.stale {
			continue
		}
		t, err := r.warmUp(ctx, in)
		if err != nil {
			return err
		}
		if err := t.finish(ctx, 0); err != nil {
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
		case service.NotFound(err) || service.Permanent(err) || r.Start == "":
			return nil, in.Explain(err.Error(), err)
		case time.Now().After(deadline):
			limit := "--start-timeout; nothing listens on its $PORT"
			if in.Listens() {
				limit = "--timeout"
			}
			return nil, in.Explain(fmt.Sprintf("instance %s has not done a request after %v (%s): %v",
				in.Name, time.Since(start).Round(time.Second), limit, err), err)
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
