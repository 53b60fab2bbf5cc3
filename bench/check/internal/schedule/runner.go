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
	Before        bool          // a kill comes before the step instead of after it
	Overlap       bool          // the second request runs before a kill
	SlowReply     bool          // the step takes effect at once, and its reply is slow
	Delay         time.Duration // how long a slow step takes
}

// AfterEnd reports whether the fault strikes at no step, but when the first request has ended.
func (s Schedule) AfterEnd() bool { return s.At.Position == verdict.Position{} }

// Unlikely reports whether the schedule should come after all others.
func (s Schedule) Unlikely() bool { return s.At.Unlikely || s.Until != nil && s.Until.Unlikely }

// Result is a schedule that has been played.
type Result struct {
	Fault string
	Schedule
	Run trace.Run
	verdict.Verdict
	Ended    time.Time
	Duration time.Duration
}

// Runner plays schedules on a service, one at a time.
type Runner struct {
	*service.Service
	// Learn sets these.
	Profile verdict.Profile
	Pair    []trace.Run // a serial run after the request, and after the other request or a repetition

	Deaths []string // how the instances have died by themselves, and were then started again

	references []trace.Run // an untouched and a finished thing, whose states must not change any more

	hasEffect bool // a request alone changes the state, or moves money

	stale    map[*service.Instance]bool // it may have lost its connections, or has just been started
	listens  map[*service.Instance]bool // it has listened on its port when it was ready
	standby  map[*service.Instance]bool // its worker has got no job for as long as the other was running
	tookOver map[*service.Instance]bool // it was a standby, and has done a job once the other was stopped
}

// NewRunner returns a Runner for a service whose instances have not been started yet.
func NewRunner(s *service.Service) *Runner {
	type set = map[*service.Instance]bool
	return &Runner{Service: s, stale: set{}, listens: set{}, standby: set{}, tookOver: set{}}
}

// Play runs a schedule, and judges it. If the schedule does not happen as planned, it gets another attempt, because
// the first may have met a connection that an earlier fault had closed.
func (r *Runner) Play(ctx context.Context, f Fault, s Schedule) (Result, error) {
	attempts := 2
	if r.Profile.Asynchronous {
		attempts = 5 // a queue may give the second job to the worker that is held
	}
	for attempt, start := 1, time.Now(); ; attempt++ {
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
		result := Result{f.Name, s, run, r.Profile.Judge(run), time.Now(), time.Since(start)}
		if run.Doubt != "" {
			r.stale[r.A], r.stale[r.B] = true, true
		}
		if run.Doubt == "" || result.Harm != "" || d.timedOut || attempt == attempts {
			return result, nil
		}
	}
}

// observe starts a trial on a thing.
func (r *Runner) observe(ctx context.Context, id string) *trial {
	t := &trial{
		Runner: r, profile: r.Profile, id: id, lockKeys: map[string]bool{},
		restarted: map[*service.Instance]bool{}, lastPoll: map[*service.Instance]pollerRead{},
	}
	t.ctx, t.cancel = context.WithCancel(ctx)
	r.Observe(t)
	return t
}

// begin has an instance create a new thing, and starts a trial on it.
func (r *Runner) begin(ctx context.Context, in *service.Instance) (*trial, error) {
	id, err := r.CreateThing(ctx, in)
	if err == nil && r.Profile.CreateSettle > 0 {
		t := r.observeCreation(ctx, id)
		err = t.awaitIdle(ctx, r.Profile.CreateSettle)
		t.abandon()
	}
	if err = cmp.Or(err, r.Redis.Prepare(ctx)); err != nil {
		return nil, err
	}
	return r.observe(ctx, id), nil
}

// observeCreation starts a trial that sees the work which the user's create command has left.
func (r *Runner) observeCreation(ctx context.Context, id string) *trial {
	t := r.observe(ctx, id)
	t.record(trace.Event{Kind: trace.Noted}) // the service is idle only from here
	return t
}

// abandon ends the faults, and kills the commands that are still running.
func (t *trial) abandon() {
	t.Observe(nil)
	t.endFaults()
	t.cancel()
	t.commands.Wait()
	t.Gateway.FinishCalls()
}

// close ends a trial. A lock or a rate limit may be the same for all things, so it skips the time until those have
// expired, and removes a lock that would never do so.
func (t *trial) close(ctx context.Context) error {
	t.abandon()
	return cmp.Or(t.remove(ctx, t.leftLocks(), trace.LeaseEnded), t.skipTime(ctx, verdict.Patience))
}

// perform injects the fault, and concludes. It returns an error only if the search cannot go on.
func (t *trial) perform(ctx context.Context, f Fault, s Schedule) (run trace.Run, d unplanned, err error) {
	if err := f.play(ctx, t, s); err != nil && !errors.As(err, &d) {
		return run, d, err
	}
	if err = errLockedOut; d != errLockedOut {
		run, err = t.conclude(ctx)
	}
	if d.void && err == nil && t.profile.Progress(run) == verdict.Complete {
		d = unplanned{} // the answer was true
	}
	run.Unfinished = d.void
	if unfinished, ok := errors.AsType[unplanned](err); ok {
		run, d, err = t.run(), cmp.Or(d, unfinished), nil
		if run.Unfinished = unfinished != errLockedOut; !run.Unfinished {
			run.State, err = t.readState(ctx)
		}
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
