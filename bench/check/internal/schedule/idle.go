package schedule

import (
	"cmp"
	"context"
	"maps"
	"slices"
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
	watchWindow = 3500 * time.Millisecond
)

// learnIdle finds the steps that the service makes without a request. It watches the service until the outcome of a
// request has stopped changing, and nothing new has happened for a while. The time before the first request would not
// do, because nothing shows when a worker has finished starting.
func (r *Runner) learnIdle(ctx context.Context) error {
	if r.Start == "" {
		return nil
	}
	if err := r.learnStateSteps(ctx); err != nil {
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
	log, err := r.learnIdleSteps(ctx, t, watchWindow)
	if err == nil && r.Profile.Settle > watchWindow {
		// A heartbeat that the first window has missed could keep the service from being idle for that long.
		log, err = r.learnIdleSteps(ctx, t, r.Profile.Settle)
	}
	if err = cmp.Or(err, t.close(ctx)); err != nil {
		return err
	}
	r.Profile.StateSteps = maps.Clone(r.Profile.StateSteps)
	maps.DeleteFunc(r.Profile.StateSteps, func(shape string, _ bool) bool {
		_, idle := r.Profile.Idle[shape]
		return idle
	})
	return r.learnCreation(ctx, log.Steps().After(log.Of(trace.Answered).Last().Index).Where(trace.Event.Wrote).Any())
}

// learnIdleSteps watches a trial whose request has been answered, and sets the idle steps and a first settle time. It
// returns the trial's log.
func (r *Runner) learnIdleSteps(ctx context.Context, t *trial, window time.Duration) (trace.Log, error) {
	from, err := t.watch(ctx, window)
	if err != nil {
		return nil, err
	}
	log := t.run().Log
	r.Profile.Idle = idleSteps(log, from, time.Since(t.start))
	work := workOf(log.Where(func(e trace.Event) bool {
		step, idle := r.Profile.IdleStep(e)
		return !idle || e.Modified() && !step.Modifies
	}))
	_, late := gaps(work)
	r.setSettle(late, func(shape string) bool {
		duringWork := log.Before(work.Last().Index + 1).Like(shape).Any()
		return late > minSettle/2 && duringWork && !r.Profile.Idle[shape].Modifies
	})
	return log, nil
}

// learnCreation runs the user's create command, and measures for how long the service keeps working after that command
// has exited. If writesLate is set, an earlier run has seen a late write that create may have caused, and learnCreation
// waits longer.
func (r *Runner) learnCreation(ctx context.Context, writesLate bool) error {
	if r.Create == "" {
		return nil
	}
	id, err := r.CreateThing(ctx, r.A)
	if err != nil {
		return r.A.Explain(err.Error(), err)
	}
	t := r.observeCreation(ctx, id)
	defer t.abandon()
	const pause = 2 * minLateSettle
	err = t.awaitIdle(ctx, pause)
	log := t.run().Log
	wrote := func() bool { return t.log[len(log):].Steps().Where(trace.Event.Wrote).Any() }
	if err == nil && writesLate && t.wait(ctx, watchWindow-pause, wrote) {
		err = t.awaitIdle(ctx, pause)
		log = t.run().Log
	}
	if slices.ContainsFunc(log.Steps(), func(e trace.Event) bool { return !e.RedisNoOp() }) {
		_, late := gaps(workOf(log))
		r.Profile.CreateSettle = max(minLateSettle, late*3/2)
	}
	return err
}

// learnMissedIdleSteps looks for a poller or a heartbeat that learnIdle has not seen, and whose steps have fallen into
// two serial runs by chance. If the runs share a Redis command on the same key, it watches the idle service for ten
// times as long as a run takes. A command that comes then too is added to the idle steps, and removed from the runs.
func (r *Runner) learnMissedIdleSteps(ctx context.Context, a, b *trace.Run) error {
	foundIn := func(log trace.Log) func(trace.Event) bool {
		return func(e trace.Event) bool {
			return e.Step.Server == trace.Redis && !e.Polled && slices.ContainsFunc(log, func(other trace.Event) bool {
				return other.Step.Operation == e.Step.Operation && other.Step.Key == e.Step.Key &&
					other.Modified() == e.Modified()
			})
		}
	}
	shared := a.Log.Steps().Where(foundIn(b.Log))
	if r.Start == "" || !shared.Any() {
		return nil
	}
	t := r.observe(ctx, a.ID)
	defer t.abandon()
	var missed trace.Log
	t.wait(ctx, min(10*max(a.Log.Last().At, b.Log.Last().At), r.Timeout), func() bool {
		missed = shared.Where(foundIn(t.log))
		return len(missed) == len(shared)
	})
	idle := maps.Clone(r.Profile.Idle) // earlier trials may still read the map
	for _, e := range missed {
		step := idle[e.Shape]
		step.Text, step.Keys = e.Step.Text, append(slices.Clip(step.Keys), e.Step.Key)
		step.Modifies = step.Modifies || e.Modified()
		idle[e.Shape] = step
	}
	r.Profile.Idle = idle
	for _, run := range []*trace.Run{a, b} {
		run.Log = slices.DeleteFunc(slices.Clone(run.Log), foundIn(missed))
	}
	return context.Cause(ctx)
}

// learnStateSteps reads the states of two new things, and keeps the steps that have come both times.
func (r *Runner) learnStateSteps(ctx context.Context) error {
	var logs [2]trace.Log
	for i := range logs {
		t, err := r.begin(ctx, r.A)
		if err != nil {
			return r.A.Explain(err.Error(), err)
		}
		r.Profile.Initial, err = t.readState(ctx)
		if t.abandon(); err != nil {
			return err
		}
		logs[i] = t.run().Log.Steps()
	}
	shapes := map[string]bool{}
	for _, e := range logs[0] {
		if logs[1].Like(e.Shape).Any() {
			shapes[e.Shape] = true
		}
	}
	r.Profile.StateSteps = shapes
	return nil
}

// watch returns when the outcome of a request has been the same for a whole window in which no new kind of step has
// come. It returns the index of the last event before that window.
func (t *trial) watch(ctx context.Context, window time.Duration) (from int, _ error) {
	read := func() (run trace.Run, err error) {
		run = t.run()
		run.State, err = t.readState(ctx)
		return run, err
	}
	before, err := read()
	for deadline := time.Now().Add(t.Timeout); err == nil; {
		from = before.Log.Last().Index
		next, lastNew, seen := 0, time.Now(), map[string]bool{}
		if !t.wait(ctx, t.Timeout+window, func() bool {
			for ; next < len(t.log); next++ {
				if e := t.log[next]; !e.Background && !seen[e.Shape] {
					lastNew, seen[e.Shape] = time.Now(), true
				}
			}
			return time.Since(lastNew) >= window
		}) {
			return 0, t.neverIdle()
		}
		var after trace.Run
		after, err = read()
		stable := after.State == before.State && after.Log.Money() == before.Log.Money()
		// If the outcome never changes, or never stops changing, the serial runs will say so.
		t.hasEffect = t.changed(after)
		if stable && (t.hasEffect || t.WebhooksFollow() || t.State == "") || time.Now().After(deadline) {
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

// workOf returns the part of a log that ends with the first long pause after the last answer and the last write to the
// database or the provider. What follows has nothing to do with the request, like the heartbeat of a queue's worker.
func workOf(log trace.Log) trace.Log {
	written := log.Where(func(e trace.Event) bool { return e.Wrote() && !e.Background })
	if !written.Any() {
		return log // the data is in Redis, where nothing tells it from that of a queue
	}
	last := log.Of(trace.Answered).Last()
	for _, e := range log.Steps().After(last.Index) {
		if e.Index > written.Last().Index && e.At-last.At > minLateSettle {
			return log.Before(e.Index)
		}
		last = e
	}
	return log
}

// idleSteps returns the steps of a log that were still recurring at its end, and the commands to Redis that came when
// the work was over. A loop over the items of an order has stopped by then. Since the event with the index from, the
// outcome has not changed.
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
	workEnd := workOf(log).Last().Index
	for shape, step := range steps {
		const jitter = time.Second
		e := last[shape]
		recurs := step.Period > 0 && end-e.At <= step.Period+jitter
		if e.Index <= from || !recurs && (e.Index <= workEnd || e.Step.Server != trace.Redis) {
			delete(steps, shape)
			continue
		}
		if !recurs {
			step.Period = 0
		}
		step.Keys = idleKeys(log.Steps().Like(shape), from)
		steps[shape] = step
	}
	return steps
}

// idleKeys returns the keys that steps with one shape have named since the event with the index from, if they have
// named another before. A cleanup job and a request may take locks whose names look alike.
func idleKeys(steps trace.Log, from int) (keys []string) {
	for _, e := range steps.After(from) {
		if !slices.Contains(keys, e.Step.Key) {
			keys = append(keys, e.Step.Key)
		}
	}
	alwaysNew := len(keys) > 1 && len(keys) == len(steps.After(from))
	if alwaysNew || !steps.Where(func(e trace.Event) bool { return !slices.Contains(keys, e.Step.Key) }).Any() {
		return nil
	}
	return keys
}

// gaps returns the longest time without a step in a log, and the longest such time while no request was running. A
// no-op does not end a gap of the second kind, because it may be that of a poller.
func gaps(log trace.Log) (longest, late time.Duration) {
	var previous trace.Event
	running := 0
	for _, e := range log {
		switch gap := e.At - previous.At; {
		case e.Background || running == 0 && e.RedisNoOp():
			continue
		case e.Kind == trace.Sent || e.Kind == trace.FollowedUp:
			running++ // it is lockcost that has waited
		case previous.Kind == 0:
		case running == 0:
			longest, late = max(longest, gap), max(late, gap)
		default:
			longest = max(longest, gap)
		}
		if previous = e; e.Kind == trace.Answered {
			running--
		}
	}
	return longest, late
}

// learnTimes derives from serial runs how long to wait for the service.
func (r *Runner) learnTimes(runs []trace.Run) {
	var late time.Duration
	for _, run := range runs {
		longest, afterAnswer := gaps(run.Log)
		r.Profile.LongestGap, late = max(r.Profile.LongestGap, longest), max(late, afterAnswer)
	}
	r.setSettle(late, func(shape string) bool {
		return slices.ContainsFunc(runs, func(run trace.Run) bool {
			return run.Log.Like(shape).Where(func(e trace.Event) bool { return e.Polled }).Any()
		})
	})
}

// setSettle decides how long the service must make no step to count as idle, given its longest pause after an answer.
// The work may also have to wait for the next turn of each idle step to whose shape findsWork says yes.
func (r *Runner) setSettle(late time.Duration, findsWork func(shape string) bool) {
	settle := minSettle
	if late > minSettle/2 {
		settle = max(minLateSettle, late*3/2)
	}
	for shape, step := range r.Profile.Idle {
		if findsWork(shape) {
			settle = max(settle, minLateSettle, step.Period*5/4)
		}
	}
	r.Profile.Settle = cmp.Or(r.Settle, settle)
}
