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
	"slices"
	"time"

	"lockcost/bench/check/internal/service"
	"lockcost/bench/check/internal/trace"
	"lockcost/bench/check/internal/verdict"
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
	t.endFaults()
	t.cancel()
	t.commands.Wait()
	t.Gateway.FinishCalls()
}

// close ends a trial, and deletes the keys that could keep the next one out if the lock is the same for all things.
func (t *trial) close(ctx context.Context) error {
	t.abandon()
	return t.remove(ctx, slices.Concat(t.locks(), t.expiring(verdict.Patience)), trace.LeaseEnded)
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
