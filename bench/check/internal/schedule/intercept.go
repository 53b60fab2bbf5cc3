package schedule

import (
	"slices"
	"time"

	"lockcost/bench/check/internal/provider"
	"lockcost/bench/check/internal/proxy"
	"lockcost/bench/check/internal/service"
	"lockcost/bench/check/internal/trace"
)

// This file has what the proxies call for each step of the service.

// exchange is a step in progress.
type exchange struct {
	trial    *trial
	instance *service.Instance
	event    trace.Event
	sent     time.Time   // zero while the step or its reply is held
	hold     *breakpoint // the one for its reply, if any
}

// Accept implements service.Observer.
func (t *trial) Accept(in *service.Instance, server trace.Server) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	d := t.disruption
	return !d.refuses || d.instance != in || d.unreachable != server
}

// Intercept implements service.Observer.
func (t *trial) Intercept(in *service.Instance, step trace.Step) proxy.Exchange {
	t.mu.Lock()
	defer t.mu.Unlock()
	x := &exchange{trial: t, instance: in, event: trace.Event{
		Instance: in.Name, Request: t.attribute(in), Step: step, Shape: step.Shape(t.id),
		Notifiable: t.WebhooksFollow() && t.Gateway.Events(provider.All) != nil,
	}}
	if t.profile.Acquires(x.event.Shape) {
		t.lockKeys[step.Key] = true
	}
	if x.event.Background = t.inBackground(x); !x.event.Background {
		t.inFlight = append(t.inFlight, x)
		t.stopAtBreakpoint(x)
		t.delayInBurst(x)
	}
	var instead proxy.Exchange // nil closes the connection
	switch d := &t.disruption; {
	case d.instance == in && d.failedShape == x.event.Shape && !x.event.Background:
		d.failedShape, x.event.Reply.Error, instead = "", "fails", proxy.Reject{}
	case d.instance != in || !d.dead && d.unreachable != step.Server:
		x.sent = time.Now()
		return x
	}
	t.inFlight = slices.DeleteFunc(t.inFlight, func(other *exchange) bool { return other == x })
	if x.event.Kind = trace.Blocked; !x.event.Background && !t.disruption.dead {
		t.append(x.event)
	}
	return instead
}

// inBackground reports whether a step says nothing about the progress of a request. The caller must hold t.mu.
func (t *trial) inBackground(x *exchange) bool {
	step, shape := x.event.Step, x.event.Shape
	if _, idle := t.profile.IdleStep(x.event); idle || step.Blocking || t.servesState(x.event) {
		return true
	}
	if t.profile.Steps[0] == nil || t.profile.Count(shape) > 0 {
		return false
	}
	renews := step.Server == trace.Redis && t.lockKeys[step.Key]
	return renews || t.restarted[x.instance] || t.polls(shape)
}

// servesState reports whether an instance makes a step on behalf of the user's state command. While that command runs,
// this is assumed of the steps that it has caused before, of all reads, and of the Redis commands that no request
// sends. Any other write may be that of a worker.
func (t *trial) servesState(e trace.Event) bool {
	harmless := e.Step.Kind == trace.Read || e.Step.Server == trace.Redis && t.profile.Count(e.Shape) == 0
	return t.readsState.Load() && (t.profile.StateSteps[e.Shape] || harmless && len(t.profile.StateSteps) > 0)
}

// polls reports whether a step that no serial run has keeps coming without writing a row. BullMQ, for example, looks
// for stalled jobs only while it has a job. The caller must hold t.mu.
func (t *trial) polls(shape string) bool {
	earlier := t.log.Like(shape)
	return len(earlier) > spins && !earlier.Where(trace.Event.Wrote).Any()
}

// stopAtBreakpoint holds a step if a breakpoint says so. The caller must hold t.mu.
func (t *trial) stopAtBreakpoint(x *exchange) {
	if b := t.breakpointFor(x); b != nil && b.after {
		x.hold = b
	} else if b != nil {
		x.stop(b)
	}
}

// breakpointFor counts a step toward the breakpoints, and returns the one that it reaches, or nil. The caller must hold
// t.mu.
func (t *trial) breakpointFor(x *exchange) *breakpoint {
	for _, b := range t.breakpoints {
		if b.Shape == x.event.Shape && b.except != x.instance && b.Occurrence > 0 {
			if b.Occurrence--; b.Occurrence == 0 {
				return b
			}
		}
	}
	return nil
}

// stop waits at a breakpoint. The caller must hold t.mu, which is unlocked meanwhile.
func (x *exchange) stop(b *breakpoint) {
	t := x.trial
	b.instance, b.request, x.sent = x.instance, x.event.Request, time.Time{}
	t.logLastPoll(x)
	t.append(trace.Event{Kind: trace.Held, Instance: x.event.Instance, Request: b.request})
	t.mu.Unlock()
	<-b.released
	t.mu.Lock()
}

// Executed implements proxy.Exchange.
func (x *exchange) Executed(reply trace.Reply) {
	t, e := x.trial, &x.event
	t.mu.Lock()
	defer t.mu.Unlock()
	if reply.Void {
		if x.hold != nil {
			x.hold.Occurrence, x.hold = 1, nil
		}
		return
	}
	if d := &t.disruption; d.instance == x.instance && d.lostShape == e.Shape && d.lostReplies > 0 {
		d.lostReplies--
		e.ReplyLost = true
	}
	e.Kind, e.Reply = trace.Executed, reply
	if e.Step.Kind == trace.Read && slices.Contains(t.profile.StartupProblems, reply.Call.Problem) {
		e.Background = true // an instance may still be starting long after it has become ready
	}
	idle, isIdle := t.profile.IdleStep(*e)
	if isIdle && e.Modified() && !idle.Modifies && !t.servesState(*e) {
		// A poller has found work. Only the reply shows that, so only the reply can be held.
		e.Background, e.Polled, x.hold = false, true, t.breakpointFor(x)
	}
	// A worker's no-op that no serial run has is that of a poller too slow to be known. An asynchronous service has a
	// worker even while it serves a request, which must not seem to be spinning because of that poller.
	unknown := e.RedisNoOp() && t.profile.Steps[0] != nil && t.profile.Count(e.Shape) == 0
	byWorker := t.profile.Asynchronous || !t.serving(x.instance)
	switch e.Background = e.Background && !e.MovedMoney() || unknown && byWorker; {
	case !e.Background:
		t.logLastPoll(x)
		t.append(*e)
	case e.Modified():
		t.append(*e)
	case isIdle && e.Step.Server == trace.Database:
		t.lastPoll[x.instance] = pollerRead{*e, time.Now()}
	}
}

// logLastPoll adds an instance's latest idle query to the log if x follows it closely, and no request is running at
// that instance. The query has then found the work that x belongs to. The caller must hold t.mu.
func (t *trial) logLastPoll(x *exchange) {
	read := t.lastPoll[x.instance]
	delete(t.lastPoll, x.instance)
	if time.Since(read.time) < blockedAfter && !t.serving(x.instance) {
		read.Polled, read.Request = true, x.event.Request
		t.append(read.Event)
	}
}

// serving reports whether a request is running at an instance. The caller must hold t.mu.
func (t *trial) serving(in *service.Instance) bool {
	return slices.ContainsFunc(t.unanswered(), func(r *request) bool { return r.instance == in })
}

// Deliver implements proxy.Exchange.
func (x *exchange) Deliver() bool {
	t := x.trial
	t.mu.Lock()
	defer t.mu.Unlock()
	if x.hold != nil {
		x.stop(x.hold)
	}
	t.inFlight = slices.DeleteFunc(t.inFlight, func(other *exchange) bool { return other == x })
	return !x.event.ReplyLost
}

// ProviderFault implements service.Observer.
func (t *trial) ProviderFault(step trace.Step) provider.Fault {
	t.mu.Lock()
	defer t.mu.Unlock()
	d := &t.disruption
	fault := d.provider
	switch d.faultyShape {
	case "":
	case step.Shape(t.id):
		d.provider = provider.NoFault
	default:
		return provider.NoFault
	}
	return fault
}

// Called implements service.Observer.
func (t *trial) Called(step trace.Step, reply trace.Reply) {
	if reply.Call.Outcome != "" {
		step.Text = "The customer sends " + step.Text
		t.record(trace.Event{Kind: trace.Executed, Request: -1, Step: step, Reply: reply, Background: true})
	}
}

// Expired implements service.Observer.
func (t *trial) Expired(k trace.Key) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if slices.ContainsFunc(t.log.Keys(), func(live trace.LiveKey) bool { return live.Key == k }) {
		t.append(trace.Event{Kind: trace.Expired, Key: k, Background: true})
	}
}

// attribute returns the request that a step of an instance most likely belongs to. The caller must hold t.mu.
func (t *trial) attribute(in *service.Instance) int {
	var open []int
	for _, r := range t.requests {
		if r.instance == in && !r.answered {
			if !slices.ContainsFunc(t.breakpoints, func(b *breakpoint) bool { return b.holds(r) }) {
				return r.number
			}
			open = append(open, r.number)
		}
	}
	if open != nil {
		return open[0]
	}
	// The step comes from a worker. If one has been resumed on this instance, it probably still does the same job.
	for _, held := range slices.Backward(t.log.Of(trace.Held)) {
		resumed := t.log.After(held.Index).By(held.Request).Of(trace.Resumed)
		if held.Instance == in.Name && resumed.Any() && !t.log.After(resumed[0].Index).Of(trace.Sent).Any() {
			return held.Request
		}
	}
	return max(0, len(t.requests)-1)
}
