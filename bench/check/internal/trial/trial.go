package trial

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

// Trial is one run of a schedule, on a thing of its own. Only one trial runs at a time, so all steps belong to it.
type Trial struct {
	Runner  *Runner
	Service *service.Deployment
	A, B    *service.Instance
	Profile verdict.Profile // a copy, because the proxies may still use a trial when the Runner has moved on
	ID      string          // of the thing
	thing   int

	ctx      context.Context // of the requests
	cancel   context.CancelFunc
	commands sync.WaitGroup

	readsState atomic.Bool // the user's state command is running, and may go through an instance

	mu          sync.Mutex
	start       time.Time // of the first event
	active      time.Time // of the latest event that is Busy
	log         trace.Log
	requests    []*Request
	inFlight    []*pendingStep // without those in the background
	breakpoints []*Breakpoint
	disruption  Disruption
	burst       *burst                           // nil outside a burst
	lastPoll    map[*service.Instance]pollerRead // the latest that is not in the log
}

type pollerRead struct {
	trace.Event
	time time.Time
}

// Request is one run of the user's command for a request.
type Request struct {
	Number   int
	Instance *service.Instance
	Command  service.Command
	Cancel   context.CancelFunc // kills the command

	trial    *Trial // its mu guards the rest
	answered bool
	err      error
}

// Answered reports whether the command has ended.
func (r *Request) Answered() bool { return locked(r.trial, &r.answered) }

// Err returns why the request has failed, or nil if it is done or still running.
func (r *Request) Err() error { return locked(r.trial, &r.err) }

// locked reads a field that t.mu guards.
func locked[T any](t *Trial, field *T) T {
	t.mu.Lock()
	defer t.mu.Unlock()
	return *field
}

// Breakpoint holds a step, or its reply, until it is released.
type Breakpoint struct {
	verdict.Position                   // Occurrence counts down
	After            bool              // it holds the reply
	Except           *service.Instance // the steps of this instance do not count

	trial    *Trial            // its mu guards the rest
	instance *service.Instance // the holder, once the step is reached
	request  int
	released chan struct{}
}

// Holder returns the instance whose step has reached the breakpoint, or nil.
func (b *Breakpoint) Holder() *service.Instance { return locked(b.trial, &b.instance) }

// Reached reports whether a step has reached the breakpoint, which may be nil.
func (b *Breakpoint) Reached() bool { return b != nil && b.Holder() != nil }

// Disruption is a fault that lasts for more than a moment. The zero value is none.
type Disruption struct {
	Instance    *service.Instance
	Dead        bool           // none of its steps arrive any more
	Unreachable trace.Server   // the instance's steps do not arrive at this server
	Refuses     bool           // and neither do its new connections
	FailedShape string         // its next step with this shape fails with an error
	LostShape   string         // the instance gets no reply to steps with this shape,
	LostReplies int            // this many more times
	Provider    provider.Fault // it applies to all calls, or only to the next one if
	FaultyShape string         // that has this shape
}

// Record logs an event.
func (t *Trial) Record(e trace.Event) trace.Event {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.append(e)
}

// append is Record for a caller that holds t.mu.
func (t *Trial) append(e trace.Event) trace.Event {
	now := time.Now()
	if t.log == nil {
		t.start = now
	}
	if e.Busy() {
		t.active = now
	}
	e.Index, e.At = len(t.log), now.Sub(t.start)
	t.log = append(t.log, e)
	return e
}

// Note adds a line to the timeline.
func (t *Trial) Note(text string) { t.Record(trace.Event{Kind: trace.Noted, Text: text}) }

// Log returns what has happened so far. It needs no copy, since the log only grows.
func (t *Trial) Log() trace.Log { return slices.Clip(locked(t, &t.log)) }

// Run returns the log as a run without a state.
func (t *Trial) Run() trace.Run { return trace.Run{ID: t.ID, Thing: t.thing, Log: t.Log()} }

// Elapsed returns the time since the first event.
func (t *Trial) Elapsed() time.Duration { return time.Since(locked(t, &t.start)) }

// Requests returns those that have been sent so far.
func (t *Trial) Requests() []*Request { return slices.Clip(locked(t, &t.requests)) }

// Send starts the command of a request.
func (t *Trial) Send(in *service.Instance, c service.Command) *Request {
	return t.SendAs(trace.Event{}, in, c)
}

// SendAs is like Send for a retry or a closing request, as the fields of sent say.
func (t *Trial) SendAs(sent trace.Event, in *service.Instance, c service.Command) *Request {
	t.mu.Lock()
	defer t.mu.Unlock()
	ctx, cancel := context.WithCancel(t.ctx)
	r := &Request{Number: len(t.requests), Instance: in, Command: c, Cancel: cancel, trial: t}
	sent.Kind, sent.Instance, sent.Request, sent.Command = trace.Sent, in.Name, r.Number, c.Number
	sent.Shared = slices.ContainsFunc(t.breakpoints, func(b *Breakpoint) bool { return b.instance == in })
	t.requests = append(t.requests, r)
	switch {
	case c == t.Service.OtherCard():
		sent.Text = " with another card"
	case c == t.Service.Reconciliation():
		sent.Kind, sent.Text = trace.FollowedUp, "reconciles"
	case c.Number == trace.FollowUp:
		sent.Kind, sent.Text = trace.FollowedUp, "gets webhooks: "+strings.Join(t.Service.Gateway.Events(c.Delivery), ", ")
		sent.Retry = c.Delivery != provider.Pending && t.log.Of(trace.FollowedUp).Any()
	}
	t.append(sent)
	t.commands.Go(func() {
		defer cancel()
		output, err := in.Send(ctx, c, t.ID)
		if failed, ok := errors.AsType[*service.OutputError](err); ok && output == "" {
			output = failed.Output
		}
		t.mu.Lock()
		defer t.mu.Unlock()
		r.answered, r.err = true, err
		lastLine := trace.Printable(output[strings.LastIndex(output, "\n")+1:])
		t.append(trace.Event{Kind: trace.Answered, Instance: in.Name, Request: r.Number, Done: err == nil, Text: lastLine})
	})
	return r
}

// BreakAt sets a breakpoint.
func (t *Trial) BreakAt(b Breakpoint) *Breakpoint {
	t.mu.Lock()
	defer t.mu.Unlock()
	b.trial, b.released = t, make(chan struct{})
	t.breakpoints = append(t.breakpoints, &b)
	return &b
}

// Release lets the step at a breakpoint go on, and removes the breakpoint.
func (t *Trial) Release(b *Breakpoint) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if i := slices.Index(t.breakpoints, b); i >= 0 {
		t.breakpoints = slices.Delete(t.breakpoints, i, i+1)
		close(b.released)
		t.append(trace.Event{Kind: trace.Resumed, Request: b.request})
	}
}

// Disrupt replaces the current disruption.
func (t *Trial) Disrupt(d Disruption) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.disruption = d
}

// EndFaults releases all held steps and ends the disruption. It does not restore Redis after a failover.
func (t *Trial) EndFaults() {
	t.mu.Lock()
	t.disruption, t.burst = Disruption{}, nil
	t.mu.Unlock()
	for _, b := range slices.Clone(t.breakpoints) { // only this goroutine changes the slice
		t.Release(b)
	}
}

// holds reports whether the request is stopped at the breakpoint. The caller must hold the trial's mu.
func (b *Breakpoint) holds(r *Request) bool { return b.instance != nil && b.request == r.Number }
