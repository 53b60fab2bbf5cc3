package trial

import (
	"slices"
	"time"

	"lockcost/bench/check/internal/provider"
	"lockcost/bench/check/internal/proxy"
	"lockcost/bench/check/internal/service"
	"lockcost/bench/check/internal/trace"
)

// This file has what the proxies call for each step of the service.

// pendingStep is a step in progress.
type pendingStep struct {
	trial    *Trial
	instance *service.Instance
	event    trace.Event
	before   trace.Run   // up to the moment when the step was sent
	sent     time.Time   // zero while the step or its reply is held
	hold     *Breakpoint // the one for its reply, if any
}

// Accept implements service.Observer.
func (t *Trial) Accept(in *service.Instance, server trace.Server) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	d := t.disruption
	return !d.Refuses || d.Instance != in || d.Unreachable != server
}

// Intercept implements service.Observer.
func (t *Trial) Intercept(in *service.Instance, step trace.Step) proxy.Exchange {
	t.mu.Lock()
	defer t.mu.Unlock()
	x := &pendingStep{trial: t, instance: in, before: trace.Run{ID: t.ID, Log: t.log}, event: trace.Event{
		Index: len(t.log), Instance: in.Name, Request: t.attribute(in), Step: step, Shape: step.Shape(t.ID),
		Notifiable:  t.Service.WebhooksFollow() && t.Service.Gateway.Events(provider.All) != nil,
		DuringState: t.readsState.Load(),
	}}
	if x.event.Owner = t.Profile.Owner(x.before, x.event); !x.event.Background() {
		t.inFlight = append(t.inFlight, x)
		t.stopAtBreakpoint(x)
		t.delayInBurst(x)
	}
	var instead proxy.Exchange // nil closes the connection
	switch d := &t.disruption; {
	case d.Instance == in && d.FailedShape == x.event.Shape && !x.event.Background():
		d.FailedShape, x.event.Reply.Error, instead = "", "fails", proxy.Reject{}
	case d.Instance != in || !d.Dead && d.Unreachable != step.Server:
		x.sent = time.Now()
		return x
	}
	t.inFlight = slices.DeleteFunc(t.inFlight, func(other *pendingStep) bool { return other == x })
	if x.event.Kind = trace.Blocked; !x.event.Background() && !t.disruption.Dead {
		t.append(x.event)
	}
	return instead
}

// stopAtBreakpoint holds a step if a breakpoint says so. The caller must hold t.mu.
func (t *Trial) stopAtBreakpoint(x *pendingStep) {
	if b := t.breakpointFor(x); b != nil && b.After {
		x.hold = b
	} else if b != nil {
		x.stop(b)
	}
}

// breakpointFor counts a step toward the breakpoints, and returns the one that it reaches, or nil. The caller must hold
// t.mu.
func (t *Trial) breakpointFor(x *pendingStep) *Breakpoint {
	for _, b := range t.breakpoints {
		if b.Shape == x.event.Shape && b.Except != x.instance && b.Occurrence > 0 {
			if b.Occurrence--; b.Occurrence == 0 {
				return b
			}
		}
	}
	return nil
}

// stop waits at a breakpoint. The caller must hold t.mu, which is unlocked meanwhile.
func (x *pendingStep) stop(b *Breakpoint) {
	t := x.trial
	b.instance, b.request, x.sent = x.instance, x.event.Request, time.Time{}
	t.logLastPoll(x)
	t.append(trace.Event{
		Kind: trace.Held, Instance: x.event.Instance, Request: b.request,
		Step: trace.Step{Connection: x.event.Step.Connection},
	})
	t.mu.Unlock()
	<-b.released
	t.mu.Lock()
}

// Executed implements proxy.Exchange.
func (x *pendingStep) Executed(reply trace.Reply) {
	t, e := x.trial, &x.event
	t.mu.Lock()
	defer t.mu.Unlock()
	if reply.Void {
		if x.hold != nil {
			x.hold.Occurrence, x.hold = 1, nil
		}
		return
	}
	if d := &t.disruption; d.Instance == x.instance && d.LostShape == e.Shape && d.LostReplies > 0 && !e.Background() {
		d.LostReplies--
		e.ReplyLost = true
	}
	e.Kind, e.Reply = trace.Executed, reply
	if e.Owner = t.Profile.Owner(x.before, *e); e.Owner == trace.Poller {
		x.hold = t.breakpointFor(x) // only the reply can still be held
	}
	switch idle, isIdle := t.Profile.Idle[e.Shape]; {
	case !e.Background():
		t.logLastPoll(x)
		t.append(*e)
	case e.Modified():
		if e.Step.Server != trace.Redis { // there it may be the renewal of a request's lease
			e.Request = trace.NoRequest
		}
		t.append(*e)
	case isIdle && !idle.Shared && e.Step.Server == trace.Database:
		t.lastPoll[x.instance] = pollerRead{*e, time.Now()}
	}
}

// logLastPoll adds an instance's latest idle query to the log if x follows it closely, and no request is running at
// that instance. The query has then found the work that x belongs to. The caller must hold t.mu.
func (t *Trial) logLastPoll(x *pendingStep) {
	read := t.lastPoll[x.instance]
	delete(t.lastPoll, x.instance)
	if time.Since(read.time) < BlockedAfter && !t.log.Serving(x.instance.Name) {
		read.Owner, read.Request = trace.LastPoll, x.event.Request
		t.append(read.Event)
	}
}

// Deliver implements proxy.Exchange.
func (x *pendingStep) Deliver() bool {
	t := x.trial
	t.mu.Lock()
	defer t.mu.Unlock()
	if x.hold != nil {
		x.stop(x.hold)
	}
	t.inFlight = slices.DeleteFunc(t.inFlight, func(other *pendingStep) bool { return other == x })
	return !x.event.ReplyLost
}

// ProviderFault implements service.Observer.
func (t *Trial) ProviderFault(step trace.Step) provider.Fault {
	t.mu.Lock()
	defer t.mu.Unlock()
	d := &t.disruption
	fault := d.Provider
	switch d.FaultyShape {
	case "":
	case step.Shape(t.ID):
		d.Provider = provider.NoFault
	default:
		return provider.NoFault
	}
	return fault
}

// Called implements service.Observer.
func (t *Trial) Called(step trace.Step, reply trace.Reply) {
	if reply.Call.Outcome != "" {
		step.Text = "The customer sends " + step.Text
		t.Record(trace.Event{
			Kind: trace.Executed, Request: trace.NoRequest, Step: step, Reply: reply, Owner: trace.Background,
		})
	}
}

// Expired implements service.Observer.
func (t *Trial) Expired(k trace.Key) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if slices.ContainsFunc(t.log.Keys(), func(live trace.LiveKey) bool { return live.Key == k }) {
		t.append(trace.Event{Kind: trace.Expired, Key: k, Owner: trace.Background})
	}
}

// attribute returns the request that a step of an instance most likely belongs to. The caller must hold t.mu.
func (t *Trial) attribute(in *service.Instance) int {
	var open []int
	for _, r := range t.requests {
		if r.Instance == in && !r.answered {
			if !slices.ContainsFunc(t.breakpoints, func(b *Breakpoint) bool { return b.holds(r) }) {
				return r.Number
			}
			open = append(open, r.Number)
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
