package schedule

import (
	"cmp"
	"context"
	"time"

	"lockcost/bench/check/internal/provider"
	"lockcost/bench/check/internal/trace"
	"lockcost/bench/check/internal/verdict"
)

// This file finds out how to tell that the service has finished its work.

const (
	minSettle     = 100 * time.Millisecond
	minLateSettle = 500 * time.Millisecond // for a service that works after it has answered
	// watchWindow is the longest period of a poller or a heartbeat that is sure to be recognized. A slower one leaves
	// the service idle in between.
	watchWindow = 2500 * time.Millisecond
)

// learnIdle finds the steps that the service makes without a request. It watches the service until the outcome of a
// request has stopped changing, and nothing new has happened for a while. The time before the first request would not
// do, because nothing shows when a worker has finished starting.
func (r *Runner) learnIdle(ctx context.Context) error {
	if r.Start == "" {
		return nil
	}
	untouched, err := r.begin(ctx, r.A)
	if err != nil {
		return r.A.Explain(err.Error(), err)
	}
	r.Profile.Initial, err = untouched.readState(ctx)
	if untouched.abandon(); err != nil {
		return err
	}
	t, err := r.begin(ctx, r.A)
	if err != nil {
		return r.A.Explain(err.Error(), err)
	}
	defer t.abandon()
	request := t.send(r.A, r.Commands()[0])
	if err := t.await(ctx, "the command of --request did not end", func() bool { return request.answered }); err != nil {
		return err
	}
	from, err := t.watch(ctx)
	if err != nil {
		return err
	}
	now := t.record(trace.Event{Kind: trace.Noted})
	log := t.run().Log.Before(now.Index)
	r.Profile.Idle = idleSteps(log, from, now.At)
	_, late := gaps(log.Where(func(e trace.Event) bool {
		step, idle := r.Profile.Idle[e.Shape]
		return !idle || e.Modified() && !step.Modifies
	}))
	r.setSettle(late)
	r.Profile.CreateLeavesWork = r.Create != "" // until learnTimes has seen otherwise
	return t.close(ctx)
}

// watch returns when the outcome of a request has been the same for a whole window in which no new kind of step has
// come. It returns the index of the last event before that window.
func (t *trial) watch(ctx context.Context) (from int, _ error) {
	read := func() (run trace.Run, err error) {
		run = t.run()
		run.State, err = t.readState(ctx)
		return run, err
	}
	before, err := read()
	for deadline := time.Now().Add(t.Timeout); err == nil; {
		from = before.Log.Last().Index
		next, lastNew, seen := 0, time.Now(), map[string]bool{}
		if !t.wait(ctx, t.Timeout+watchWindow, func() bool {
			for ; next < len(t.log); next++ {
				if e := t.log[next]; !e.Background && !seen[e.Shape] {
					lastNew, seen[e.Shape] = time.Now(), true
				}
			}
			return time.Since(lastNew) >= watchWindow
		}) {
			return 0, t.neverIdle()
		}
		var after trace.Run
		after, err = read()
		stable := after.State == before.State && after.Log.Money() == before.Log.Money()
		// If the outcome never changes, or never stops changing, the serial runs will say so.
		if t.hasEffect = t.changed(after); stable && (t.hasEffect || t.WebhooksFollow() || t.State == "") || time.Now().After(deadline) {
			break
		}
		before = after
	}
	return from, err
}

// changed reports whether a run has had any effect that lockcost compares.
func (t *trial) changed(run trace.Run) bool {
	return run.State != t.profile.Initial || run.Log.Money() != provider.Money{}
}

// idleSteps returns the steps of a log that were still recurring at its end. A loop over the items of an order has
// stopped by then. Since the event with the index from, the outcome has not changed.
func idleSteps(log trace.Log, from int, end time.Duration) map[string]verdict.IdleStep {
	type source struct{ instance, shape string }
	previous, last, steps := map[source]time.Duration{}, map[string]trace.Event{}, map[string]verdict.IdleStep{}
	for _, e := range log.Steps() {
		step := steps[e.Shape]
		if at, seen := previous[source{e.Instance, e.Shape}]; seen {
			step.Period = max(step.Period, e.At-at)
		}
		step.Text, step.Modifies = e.Step.Text, step.Modifies || e.Index > from && e.Modified()
		previous[source{e.Instance, e.Shape}], last[e.Shape], steps[e.Shape] = e.At, e, step
	}
	for shape, step := range steps {
		const jitter = 500 * time.Millisecond
		if step.Period == 0 || last[shape].Index <= from || end-last[shape].At > step.Period+jitter {
			delete(steps, shape)
		}
	}
	return steps
}

// gaps returns the longest time without a step in a log, and the longest such time while no request was running.
func gaps(log trace.Log) (longest, late time.Duration) {
	events, running := log.Where(func(e trace.Event) bool { return !e.Background }), 0
	for i, e := range events {
		if sent := e.Kind == trace.Sent || e.Kind == trace.FollowedUp; sent {
			running++
			continue // it is lockcost that has waited
		}
		if i > 0 {
			gap := e.At - events[i-1].At
			if longest = max(longest, gap); running == 0 {
				late = max(late, gap)
			}
		}
		if e.Kind == trace.Answered {
			running--
		}
	}
	return longest, late
}

// learnTimes derives from serial runs how long to wait for the service, and whether to do so after the create command.
func (r *Runner) learnTimes(ctx context.Context, runs []trace.Run) error {
	var late time.Duration
	if r.Start != "" && r.Create != "" {
		id, err := r.CreateThing(ctx, r.A)
		if err != nil {
			return r.A.Explain(err.Error(), err)
		}
		log, err := r.awaitCreation(ctx, id)
		if err != nil {
			return err
		}
		_, late = gaps(log)
		r.Profile.CreateLeavesWork = log.Steps().Any()
	}
	for _, run := range runs {
		longest, afterAnswer := gaps(run.Log)
		r.Profile.LongestGap, late = max(r.Profile.LongestGap, longest), max(late, afterAnswer)
	}
	r.setSettle(late)
	return nil
}

// setSettle decides how long the service must make no step to count as idle, given its longest pause after an answer.
func (r *Runner) setSettle(late time.Duration) {
	settle := minSettle
	if r.lateWork = r.lateWork || late > minSettle/2; r.lateWork {
		settle = max(minLateSettle, late*3/2)
		for _, step := range r.Profile.Idle { // the work may have to wait for a poller's next turn
			if !step.Modifies {
				settle = max(settle, step.Period*5/4)
			}
		}
	}
	r.Profile.Settle = cmp.Or(r.Settle, settle)
}
