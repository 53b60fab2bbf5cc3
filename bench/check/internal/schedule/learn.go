package schedule

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"lockcost/bench/check/internal/provider"
	"lockcost/bench/check/internal/service"
	"lockcost/bench/check/internal/trace"
	"lockcost/bench/check/internal/verdict"
)

// Learn starts the instances, and fills in r.Profile from runs without a fault. It returns an error if those runs
// give nothing that a schedule could be compared with.
func (r *Runner) Learn(ctx context.Context) error {
	r.Profile = verdict.Profile{Repeatable: r.Repeatable, RecoveryKnown: r.Recovery > 0}
	r.settle = cmp.Or(r.Settle, minSettle)
	for _, learn := range []func(context.Context) error{
		r.learnIdle, r.warmUpAll, r.learnSteps, r.learnOutcomes, r.learnBusyAnswer,
	} {
		err := learn(ctx)
		if ctx.Err() != nil && !errors.Is(err, context.Cause(ctx)) {
			return context.Cause(ctx)
		}
		if d, ok := errors.AsType[doubt](err); ok {
			return r.A.Explain("without any fault, "+d.reason, nil)
		}
		if err != nil {
			return err
		}
	}
	if problems := r.Gateway.Problems(); problems != nil {
		r.Profile.CallProblem = strings.Join(problems, ", and ")
	}
	return nil
}

const (
	minSettle             = 100 * time.Millisecond
	minAsynchronousSettle = 500 * time.Millisecond
	// idleWindow is the longest period of a poller that is recognized as one.
	idleWindow = 1500 * time.Millisecond
)

// learnIdle starts the first instance, and watches it after a request until its steps only repeat.
func (r *Runner) learnIdle(ctx context.Context) error {
	t, err := r.warmUp(ctx, r.A)
	if err != nil {
		return err
	}
	defer t.abandon()
	if r.Start == "" {
		return t.close(ctx)
	}
	var lastNew trace.Event // the last event that is not a repetition
	err = t.await(ctx, "the service did not become idle", func() bool {
		seen, wrote := map[string]bool{}, map[string]bool{}
		for _, e := range t.log {
			// A poller may have sent its statement in vain before it finds the work of the request.
			isNew := !seen[e.Shape] || e.Wrote() && !wrote[e.Shape]
			if e.Kind == trace.Answered || e.MovedMoney() || e.Kind == trace.Executed && !e.Background && isNew {
				lastNew = e
			}
			seen[e.Shape], wrote[e.Shape] = true, wrote[e.Shape] || e.Wrote()
		}
		return time.Since(t.start.Add(lastNew.At)) >= idleWindow
	})
	log, idle := t.run().Log, map[string]bool{}
	r.idleWrites = map[string]bool{}
	for _, e := range log.After(lastNew.Index).Steps() {
		idle[e.Shape], r.idleWrites[e.Shape] = true, r.idleWrites[e.Shape] || e.Wrote()
		r.idlePeriod = max(r.idlePeriod, min(idleWindow, e.At-log.Before(e.Index).Like(e.Shape).Last().At))
	}
	r.Profile.Idle = idle
	r.learnTimes(log.Where(func(e trace.Event) bool { return !idle[e.Shape] }))
	return cmp.Or(err, t.close(ctx))
}

// learnTimes derives from the log of one request how long to wait for the service.
func (r *Runner) learnTimes(log trace.Log) {
	var late time.Duration // the longest gap after the answer
	events := log.Where(func(e trace.Event) bool { return !e.Background })
	r.longestGap = 0
	for i := 1; i < len(events); i++ {
		if events[i].Kind == trace.FollowedUp { // it is lockcost that has waited
			continue
		}
		gap := events[i].At - events[i-1].At
		r.longestGap = max(r.longestGap, gap)
		if len(events[:i].Of(trace.Answered)) == len(events[:i].Of(trace.Sent, trace.FollowedUp)) {
			late = max(late, gap)
		}
	}
	r.settle = max(minSettle, 2*late)
	if r.Profile.Asynchronous || r.settle > minSettle { // the work may wait for a poller
		r.settle = max(minAsynchronousSettle, 2*late, 3*r.idlePeriod/2)
	}
	r.settle = cmp.Or(r.Settle, r.settle)
}

// serial sends requests for a new thing one after the other, to each instance in turn.
func (r *Runner) serial(ctx context.Context, first *service.Instance, commands ...service.Command) (trace.Run, error) {
	t, err := r.begin(ctx, first)
	if err != nil {
		return trace.Run{}, first.Explain(err.Error(), err)
	}
	defer t.abandon()
	for _, c := range commands {
		request := t.send(first, c, false)
		if err := t.awaitIdle(ctx, 0); err != nil {
			return trace.Run{}, err
		}
		// Only the other request may depend on an earlier one, as a refund does.
		if err := request.err; service.NotFound(err) || err != nil && len(commands) == 1 && c.Number == 0 {
			return trace.Run{}, first.Explain("without any fault, "+err.Error(), err)
		}
		first = r.Other(first)
	}
	if refused, err := t.followUp(ctx); err != nil {
		return trace.Run{}, err
	} else if refused != nil && len(commands) == 1 {
		return trace.Run{}, t.survivor().Explain("without any fault, "+refused.Error(), refused)
	}
	run, err := t.outcome(ctx)
	return run, cmp.Or(err, t.close(ctx))
}

// learnSteps runs each request alone, twice.
func (r *Runner) learnSteps(ctx context.Context) error {
	var first, second []trace.Run
	for _, c := range r.Commands() {
		a, err := r.serial(ctx, r.A, c)
		if err != nil {
			return err
		}
		if c.Number == 0 {
			if err := r.learnAsynchronous(ctx, a); err != nil {
				return err
			}
		}
		b, err := r.serial(ctx, r.B, c)
		if err != nil {
			return err
		}
		if err := compare(c, a, b); err != nil {
			return err
		}
		first, second = append(first, a), append(second, b)
	}
	p := &r.Profile
	p.Locks = verdict.FindLocks(slices.Concat(first, second)...)
	for i := range first {
		p.Steps[i] = p.StepsOf(first[i].Part(0), second[i].Part(0))
		p.Serial = append(p.Serial, verdict.SerialOf(first[i]))
	}
	if r.WebhooksFollow() {
		if len(r.Gateway.Events(provider.All)) == 0 && len(first) == 1 {
			return &service.OutputError{Message: "the provider has no event to send to --webhook"}
		}
		p.Steps[trace.FollowUp] = p.StepsOf(first[0].Part(1), second[0].Part(1))
	}
	p.PollerWrite = second[0].Log.Where(func(e trace.Event) bool {
		return p.Idle[e.Shape] && e.Wrote() && !r.idleWrites[e.Shape]
	}).Last().Step.Text
	if p.Steps[0] == nil {
		return &service.OutputError{Message: "the request makes no step that the idle service does not make too; " +
			"if the service runs the job by itself, leave out --start, and give a command that runs it once in --request"}
	}
	atB := second[0].Part(0).Log.Steps().Where(func(e trace.Event) bool { return e.Instance == r.B.Name })
	if !p.Asynchronous && !atB.Any() {
		return &service.OutputError{Message: "instance A has served a request for B: --request must use $PORT"}
	}
	return nil
}

// learnAsynchronous holds the last write of a request, and sees whether the request is answered all the same.
func (r *Runner) learnAsynchronous(ctx context.Context, run trace.Run) error {
	defer r.learnTimes(run.Log)
	if r.Start == "" {
		return nil
	}
	run = run.Part(0)
	p := verdict.Profile{Locks: verdict.FindLocks(run)}
	steps := p.StepsOf(run)
	writes := slices.DeleteFunc(slices.Clone(steps), func(s verdict.Step) bool {
		return !s.Event.Durable() || s.Event.Step.Server == trace.Redis
	})
	if len(writes) == 0 { // the data is in Redis
		made := p.Writes(run)
		writes = slices.DeleteFunc(steps, func(s verdict.Step) bool { return !made.Like(s.Shape).Any() })
	}
	if len(writes) == 0 {
		return nil
	}
	t, err := r.begin(ctx, r.A)
	if err != nil {
		return err
	}
	defer t.abandon()
	if _, request, err := t.reach(ctx, Schedule{First: r.Commands()[0], At: writes[len(writes)-1]}, false); err == nil {
		done := func() bool { return request.answered && request.err == nil }
		r.Profile.Asynchronous = t.wait(ctx, minAsynchronousSettle, done)
	}
	return t.finish(ctx, 2*r.longestGap)
}

// learnBusyAnswer finds out whether the service reports success for a request that finds the lock taken. A job may
// do that, because it will run again anyway.
func (r *Runner) learnBusyAnswer(ctx context.Context) error {
	steps, c := r.Profile.Steps[0], r.Commands()[0]
	i := slices.IndexFunc(steps, func(s verdict.Step) bool { return s.Locked })
	if i < 0 || r.Start == "" || r.Profile.Asynchronous {
		return nil
	}
	t, err := r.begin(ctx, r.A)
	if err != nil {
		return err
	}
	defer t.abandon()
	if _, _, err := t.reach(ctx, Schedule{First: c, At: steps[i]}, false); err == nil {
		second, _ := t.contend(ctx, r.B, c) // the races will report any doubt
		r.acknowledgesBusy = t.now(func() bool { return second.answered && second.err == nil })
	}
	return t.finish(ctx, 0)
}

// compare returns an error if two serial runs of a request differ.
func compare(c service.Command, a, b trace.Run) error {
	if first, second := a.Log.Money(), b.Log.Money(); first != second {
		return &service.OutputError{Message: fmt.Sprintf("two serial runs of %s have moved different amounts: one has "+
			"paid %d and authorized %d, and the other %d and %d. --create must make each thing cost the same",
			c.Flag, first.Paid, first.Held, second.Paid, second.Held)}
	}
	if a.State == b.State {
		return nil
	}
	_, lineA, lineB := verdict.FirstDifference(a.State, b.State)
	return &service.OutputError{
		Message: fmt.Sprintf("two serial runs of %s end in different states. --state must print no time and no ID, "+
			"and nothing that earlier runs have left behind", c.Flag),
		Output: "The first difference between the states is:\n" + service.Indent(lineA+"\n"+lineB),
	}
}

// learnOutcomes records the outcomes of all other serial runs that a schedule may be equivalent to.
func (r *Runner) learnOutcomes(ctx context.Context) error {
	if err := r.learnInitial(ctx); err != nil {
		return err
	}
	c := r.Commands()
	orders := [][]service.Command{nil}
	if len(c) == 2 {
		orders = append(orders, []service.Command{c[0], c[1]}, []service.Command{c[1], c[0]})
	}
	if r.PayOtherCard != "" {
		orders = append(orders, []service.Command{r.OtherCard()})
	}
	for _, command := range c {
		orders = append(orders, []service.Command{command, command})
	}
	repeated := map[string]bool{}
	for _, order := range orders {
		run, err := r.serial(ctx, r.A, order...)
		if err != nil {
			return err
		}
		outcome := verdict.SerialOf(run)
		if len(order) == 2 && order[0] == order[1] && outcome.State == r.Profile.Serial[order[0].Number].State {
			for _, e := range r.Profile.Writes(run).By(1) {
				repeated[e.Shape] = true
			}
		}
		r.Profile.Serial = append(r.Profile.Serial, outcome)
	}
	r.Profile.Repeated = repeated
	return nil
}

// learnInitial reads the state of a new thing. It returns an error if the request changes nothing that can be compared.
func (r *Runner) learnInitial(ctx context.Context) error {
	t, err := r.begin(ctx, r.A)
	if err != nil {
		return r.A.Explain(err.Error(), err)
	}
	defer t.abandon()
	run, err := t.outcome(ctx)
	if err = cmp.Or(err, t.finish(ctx, 0), r.checkCalls()); err != nil {
		return err
	}
	r.Profile.Initial = run.State
	switch alone := r.Profile.Serial[0]; {
	case alone.State != run.State || alone.Money != provider.Money{}:
		return nil
	case r.State == "":
		return &service.OutputError{Message: "the request moves no money, so --state must give a command that prints " +
			"what the request changes" + r.CallProblems()}
	}
	return &service.OutputError{
		Message: "the command of --state prints the same before and after the request" + r.CallProblems(),
		Output:  "It prints:\n" + service.Indent(run.State),
	}
}

// checkCalls returns an error if the calls of a serial request do not fit the user's description of the provider.
func (r *Runner) checkCalls() error {
	moved, options := r.Profile.Serial[0].Money != provider.Money{}, r.Provider
	stubbed := r.Profile.UncountedCalls()
	for _, s := range r.Profile.Steps[0] {
		switch call := s.Event.Reply.Call; {
		case moved:
		case call.Stubbed && call.Outcome == provider.Refused:
			return &service.OutputError{Message: "without any fault, the stub has refused the payment"}
		case call.Outcome == provider.Replayed || call.Outcome == provider.Mismatch:
			return &service.OutputError{Message: "a new order was not charged, because an earlier order had the same " +
				"idempotency key, " + call.Key}
		}
	}
	switch {
	case !moved && len(options.PaymentPaths) > 0 && r.CallProblems() != "":
		return &service.OutputError{Message: "no call of the request matches --payment-path" + r.CallProblems(), Usage: true}
	case !moved && (len(options.PaymentPaths) > 0 || r.State == "") && stubbed != nil:
		return &service.OutputError{Usage: true, Message: "the request moves no money; name the call that does in " +
			"--payment-path. It makes these: " + strings.Join(stubbed, ", ")}
	case options.Key != "" && !r.Gateway.KeySeen():
		return &service.OutputError{Usage: true, Message: fmt.Sprintf(
			"--payment-key %q: no call to the provider has a header or a field with this name", options.Key)}
	}
	return nil
}
