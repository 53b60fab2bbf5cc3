package schedule

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"lockcost/bench/check/internal/provider"
	"lockcost/bench/check/internal/proxy"
	"lockcost/bench/check/internal/service"
	"lockcost/bench/check/internal/trace"
	"lockcost/bench/check/internal/verdict"
)

// trial is one run of a schedule, on a thing of its own. Only one trial runs at a time, so all steps belong to it.
type trial struct {
	*Runner
	profile verdict.Profile // a copy, because the proxies may still use a trial when the Runner has moved on
	id      string

	ctx      context.Context // of the requests
	cancel   context.CancelFunc
	commands sync.WaitGroup

	readsState atomic.Bool // the user's state command is running, and may go through an instance
	ending                 // how to conclude; the fault sets it

	mu          sync.Mutex
	start       time.Time // of the first event
	active      time.Time // when anything last happened outside the background
	log         trace.Log
	requests    []*request
	inFlight    []*exchange // without those in the background
	breakpoints []*breakpoint
	disruption  disruption
	burst       *burst          // nil outside a burst
	lockKeys    map[string]bool // the keys that a request has tried to lock
	restarted   map[*service.Instance]bool
	lastPoll    map[*service.Instance]pollerRead // the latest that is not in the log
}

type pollerRead struct {
	trace.Event
	time time.Time
}

// request is one run of the user's command for a request.
type request struct {
	number   int
	instance *service.Instance
	command  service.Command
	cancel   context.CancelFunc // kills the command

	answered bool
	err      error // nil if the request was done
}

// breakpoint holds a step, or its reply, until it is released.
type breakpoint struct {
	verdict.Position                   // Occurrence counts down
	after            bool              // it holds the reply
	except           *service.Instance // the steps of this instance do not count

	instance *service.Instance // the holder, once the step is reached
	request  int
	released chan struct{}
}

// disruption is a fault that lasts for more than a moment. The zero value is none.
type disruption struct {
	instance    *service.Instance
	dead        bool           // none of its steps arrive any more
	unreachable trace.Server   // the instance's steps do not arrive at this server
	refuses     bool           // and neither do its new connections
	failedShape string         // its next step with this shape fails with an error
	lostShape   string         // the instance gets no reply to steps with this shape,
	lostReplies int            // this many more times
	provider    provider.Fault // it applies to all calls, or only to the next one if
	faultyShape string         // that has this shape
}

// exchange is a step in progress.
type exchange struct {
	trial    *trial
	instance *service.Instance
	event    trace.Event
	sent     time.Time   // zero while the step or its reply is held
	hold     *breakpoint // the one for its reply, if any
}

// record logs an event.
func (t *trial) record(e trace.Event) trace.Event {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.append(e)
}

// append is record for a caller that holds t.mu.
func (t *trial) append(e trace.Event) trace.Event {
	now := time.Now()
	if t.log == nil {
		t.start = now
	}
	if !e.Background {
		t.active = now
	}
	e.Index, e.At = len(t.log), now.Sub(t.start)
	t.log = append(t.log, e)
	return e
}

func (t *trial) note(text string) { t.record(trace.Event{Kind: trace.Noted, Text: text}) }

// run returns what has happened so far.
func (t *trial) run() trace.Run {
	t.mu.Lock()
	defer t.mu.Unlock()
	return trace.Run{ID: t.id, Log: slices.Clip(t.log)} // no copy is needed, since the log only grows
}

// send starts the command of a request.
func (t *trial) send(in *service.Instance, c service.Command) *request {
	return t.sendAs(trace.Event{}, in, c)
}

// sendAs is like send for a retry or a closing request, as the fields of sent say.
func (t *trial) sendAs(sent trace.Event, in *service.Instance, c service.Command) *request {
	t.mu.Lock()
	defer t.mu.Unlock()
	ctx, cancel := context.WithCancel(t.ctx)
	r := &request{number: len(t.requests), instance: in, command: c, cancel: cancel}
	sent.Kind, sent.Instance, sent.Request, sent.Command = trace.Sent, in.Name, r.number, c.Number
	sent.Shared = slices.ContainsFunc(t.breakpoints, func(b *breakpoint) bool { return b.instance == in })
	t.requests = append(t.requests, r)
	switch {
	case c == t.OtherCard():
		sent.Text = " with another card"
	case c == t.Reconciliation():
		sent.Kind, sent.Text = trace.FollowedUp, "reconciles"
	case c.Number == trace.FollowUp:
		sent.Kind, sent.Text = trace.FollowedUp, "gets webhooks: "+strings.Join(t.Gateway.Events(c.Delivery), ", ")
		sent.Retry = c.Delivery != provider.Pending && t.log.Of(trace.FollowedUp).Any()
	}
	t.append(sent)
	t.commands.Go(func() {
		defer cancel()
		output, err := in.Send(ctx, c, t.id)
		if failed, ok := errors.AsType[*service.OutputError](err); ok && output == "" {
			output = failed.Output
		}
		t.mu.Lock()
		defer t.mu.Unlock()
		r.answered, r.err = true, err
		lastLine := trace.Printable(output[strings.LastIndex(output, "\n")+1:])
		t.append(trace.Event{Kind: trace.Answered, Instance: in.Name, Request: r.number, Done: err == nil, Text: lastLine})
	})
	return r
}

// breakAt sets a breakpoint.
func (t *trial) breakAt(b breakpoint) *breakpoint {
	t.mu.Lock()
	defer t.mu.Unlock()
	b.released = make(chan struct{})
	t.breakpoints = append(t.breakpoints, &b)
	return &b
}

// release lets the step at a breakpoint go on, and removes the breakpoint.
func (t *trial) release(b *breakpoint) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if i := slices.Index(t.breakpoints, b); i >= 0 {
		t.breakpoints = slices.Delete(t.breakpoints, i, i+1)
		close(b.released)
		t.append(trace.Event{Kind: trace.Resumed, Request: b.request})
	}
}

func (t *trial) disrupt(d disruption) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.disruption = d
}

// endFaults releases all held steps and ends the disruption. It does not restore Redis after a failover.
func (t *trial) endFaults() {
	t.mu.Lock()
	t.disruption, t.burst = disruption{}, nil
	t.mu.Unlock()
	for _, b := range slices.Clone(t.breakpoints) { // only this goroutine changes the slice
		t.release(b)
	}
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

// servesState reports whether a step may be made for the user's state command. A write to the database is not, unless
// that command was seen to make it, because a worker may become busy at just that moment.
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
	idle, isIdle := t.profile.IdleStep(*e)
	if isIdle && e.Modified() && !idle.Modifies && !t.servesState(*e) {
		// A poller has found work. Only the reply shows that, so only the reply can be held.
		e.Background, e.Polled, x.hold = false, true, t.breakpointFor(x)
	}
	// A worker's command that no serial run has, and that changes nothing, is that of a poller too slow to be known.
	vain := e.Step.Server == trace.Redis && !e.Modified() && t.profile.Steps[0] != nil && t.profile.Count(e.Shape) == 0
	switch e.Background = e.Background && !e.MovedMoney() || vain && !t.serving(x.instance); {
	case !e.Background:
		t.logLastPoll(x)
		t.append(*e)
	case e.Modified():
		t.append(*e)
	case isIdle && e.Step.Server == trace.Database:
		t.lastPoll[x.instance] = pollerRead{*e, time.Now()}
	}
}

// logLastPoll logs the read with which a poller has found its work, if x is the next step of an instance at which no
// request is running. The caller must hold t.mu.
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

// holds reports whether the request is stopped at the breakpoint. The caller must hold the trial's mu.
func (b *breakpoint) holds(r *request) bool { return b.instance != nil && b.request == r.number }
