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
	active      time.Time // of the latest event for which isActivity is true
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
	if t.isActivity(e) {
		t.active = now
	}
	e.Index, e.At = len(t.log), now.Sub(t.start)
	t.log = append(t.log, e)
	return e
}

// isActivity reports whether an event shows that the service is not idle. Until the steps of a request are known, a
// no-op does not, because it may be that of a poller which never stops.
func (t *trial) isActivity(e trace.Event) bool {
	return !e.Background && (t.profile.Steps[0] != nil || !e.RedisNoOp())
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

// holds reports whether the request is stopped at the breakpoint. The caller must hold the trial's mu.
func (b *breakpoint) holds(r *request) bool { return b.instance != nil && b.request == r.number }
