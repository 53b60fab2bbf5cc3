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
	"lockcost/env/poll"
)

// Learn starts the instances, and fills in r.Profile from runs without a fault. It returns an error if those runs
// give nothing that a schedule could be compared with.
func (r *Runner) Learn(ctx context.Context, progress func(stage string)) error {
	r.Profile = verdict.Profile{Job: r.Start == "", Repeatable: r.Repeatable, RecoveryKnown: r.Recovery > 0}
	r.Profile.Settle = cmp.Or(r.Settle, minSettle)
	for _, stage := range []struct {
		text string
		run  func(context.Context) error
	}{
		{"starting the service", r.startInstances},
		{"watching the idle service", r.learnIdle},
		{"recording the steps of a request", r.learnSteps},
		{"recording serial runs", r.learnOutcomes},
	} {
		progress(stage.text)
		err := stage.run(ctx)
		r.countParts(r.A) // a helper that ran at the start may have ended by now
		r.countParts(r.B)
		if ctx.Err() != nil && !errors.Is(err, context.Cause(ctx)) {
			return context.Cause(ctx)
		}
		if d, ok := errors.AsType[unplanned](err); ok {
			return r.A.Explain("without any fault, "+d.reason, nil)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// startInstances starts one instance after the other, since both may want to create the tables.
func (r *Runner) startInstances(ctx context.Context) error {
	for _, in := range []*service.Instance{r.A, r.B} {
		t, err := r.warmUp(ctx, in)
		if err != nil {
			return err
		}
		if err := t.close(ctx); err != nil { // it is not known yet how to tell that the service is idle
			return err
		}
	}
	return nil
}

// serial sends requests for a new thing one after the other, to each instance in turn. It returns the run after each of
// them, or that of the untouched thing if there are none.
func (r *Runner) serial(
	ctx context.Context, in *service.Instance, commands ...service.Command,
) (runs []trace.Run, _ error) {
	t, err := r.begin(ctx, in)
	if err != nil {
		return nil, in.Explain(err.Error(), err)
	}
	defer t.abandon()
	if commands == nil {
		run, err := t.outcome(ctx)
		return []trace.Run{run}, cmp.Or(err, t.finish(ctx, 0))
	}
	for i, c := range commands {
		// Only the other request and a repetition may be refused.
		run, err := t.sendAlone(ctx, in, c, i == 0 && c.Number == 0)
		if err != nil {
			return nil, err
		}
		runs, in = append(runs, run), r.Other(in)
	}
	return runs, t.close(ctx)
}

// sendAlone sends a request and its follow-ups to an idle service, and returns the outcome.
func (t *trial) sendAlone(
	ctx context.Context, in *service.Instance, c service.Command, mustWork bool,
) (trace.Run, error) {
	request := t.send(in, c)
	if err := t.awaitIdle(ctx, 0); err != nil {
		return trace.Run{}, err
	}
	if err := request.err; service.NotFound(err) || err != nil && mustWork {
		return trace.Run{}, in.Explain("without any fault, "+err.Error(), err)
	}
	for deadline := time.Now().Add(t.Timeout); ; _ = poll.Sleep(ctx, t.profile.Settle) {
		if refused, err := t.followUp(ctx); err != nil {
			return trace.Run{}, err
		} else if refused != nil && mustWork {
			return trace.Run{}, t.survivor().Explain("without any fault, "+refused.Error(), refused)
		}
		// A poller may take longer to find this request than it has taken so far.
		run, err := t.outcome(ctx)
		if err != nil || !mustWork || !t.hasEffect || t.changed(run) || time.Now().After(deadline) {
			return run, err
		}
	}
}

// learnSteps runs each request alone, twice.
func (r *Runner) learnSteps(ctx context.Context) error {
	var first, second []trace.Run
	for _, c := range r.Commands() {
		a, err := r.serial(ctx, r.A, c)
		if err != nil {
			return err
		}
		b, err := r.serial(ctx, r.B, c)
		if err != nil {
			return err
		}
		if err := compare(c, a[0], b[0]); err != nil {
			return err
		}
		a[0].Log, b[0].Log = workOf(a[0].Log), workOf(b[0].Log)
		if err := r.learnMissedIdleSteps(ctx, &a[0], &b[0]); err != nil {
			return err
		}
		first, second = append(first, a[0]), append(second, b[0])
	}
	p, problems := &r.Profile, r.Gateway.Problems()
	if r.WebhooksFollow() && len(r.Gateway.Events(provider.All)) == 0 && len(first) == 1 {
		return &service.OutputError{Message: "the provider has no event to send to --webhook"}
	}
	r.learnTimes(slices.Concat(first, second))
	setSteps := func() {
		for i := range first {
			p.Steps[i] = p.StepsOf(first[i].Part(0), second[i].Part(0))
		}
		if r.WebhooksFollow() {
			p.Steps[trace.FollowUp] = p.StepsOf(first[0].Part(1), second[0].Part(1))
		}
	}
	if setSteps(); p.Steps[0] == nil {
		return r.B.Explain("the request makes no step that the idle service does not make too; if the service runs the "+
			"job by itself, leave out --start, and give a command that runs it once in --request", nil)
	}
	for i, c := range r.Commands() {
		p.Serial, p.Problem = append(p.Serial, verdict.SerialOf(first[i])), cmp.Or(p.Problem, problemOf(first[i], second[i]))
		if err := r.learnLocks(ctx, c, first[i].Part(0), second[i].Part(0)); err != nil {
			return err
		}
	}
	if p.Problem == "" {
		p.StartupProblems = problems
	}
	setSteps() // now with the locks
	for i, c := range r.Commands() {
		if err := r.learnLateSteps(ctx, c, first[i].Part(0)); err != nil {
			return err
		}
	}
	atB := second[0].Part(0).Log.Steps().Where(func(e trace.Event) bool { return e.Instance == r.B.Name })
	if !p.Asynchronous && !atB.Any() {
		return &service.OutputError{Message: "instance A has served a request for B: --request must use $PORT"}
	}
	r.stale[r.A], r.stale[r.B] = p.Asynchronous, p.Asynchronous // only now can it be seen whether a worker is ready
	return r.warmUpAll(ctx)
}

// problemOf returns why two serial runs of a request are no basis for a search, or "" if they are.
func problemOf(a, b trace.Run) string {
	if problem := a.Log.Problem(); problem != "" && b.Log.Problem() != "" {
		return problem + "; see --stub"
	}
	if keys := verdict.Unmatched(a, b); keys != nil {
		return "the request wins " + keys[0] + " in one run and " + keys[1] + " in the next, which lockcost cannot tell to " +
			"be the same lock. Let --create put a digit, such as $ID, into the part that differs"
	}
	return ""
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
			"and nothing that earlier runs have left behind. If the service was still working, raise --settle. "+
			"If two workers have both taken the job, that is a bug", c.Flag),
		Output: "The first difference between the states is:\n" + service.Indent(lineA+"\n"+lineB),
	}
}

// learnOutcomes records the outcomes of all other serial runs that a schedule may be equivalent to.
func (r *Runner) learnOutcomes(ctx context.Context) error {
	if err := r.learnInitial(ctx); err != nil {
		return err
	}
	p, repeated := &r.Profile, map[string]bool{}
	for _, order := range serialOrders(r.Description) {
		runs, err := r.serial(ctx, r.A, order...)
		if err != nil {
			return err
		}
		for _, run := range runs {
			if s := verdict.SerialOf(run); !slices.Contains(p.Serial, s) {
				p.Serial = append(slices.Clip(p.Serial), s)
			}
		}
		if len(order) > 1 && order[0] == order[1] && runs[0].State == runs[1].State {
			for _, e := range p.Writes(runs[1]).After(runs[0].Log.Last().Index) {
				repeated[e.Shape] = true
			}
		}
		if r.Pair == nil {
			r.Pair, r.references = runs[:2], append(r.references, runs[len(runs)-1])
		}
	}
	p.Repeated = repeated
	p.Independent = r.references[0].State != r.references[1].State && r.referencesHold(ctx)
	return nil
}

// serialOrders returns the sequences of requests whose beginnings are all the serial runs that the search needs. The
// first begins with the request and the other request, or with the request twice.
func serialOrders(d service.Description) (orders [][]service.Command) {
	a, b := d.Commands()[0], d.Commands()[len(d.Commands())-1]
	switch {
	case a == b && d.Repeatable:
		orders = [][]service.Command{slices.Repeat([]service.Command{a}, burstSize+1)}
	case a == b:
		orders = [][]service.Command{{a, a}}
	case d.Repeatable:
		orders = [][]service.Command{{a, b, a}, {a, b, b}, {b, a, a}, {b, a, b}, {a, a, a}, {a, a, b}, {b, b, a}, {b, b, b}}
	default:
		orders = [][]service.Command{{a, b, a}, {b, a, b}, {a, a}, {b, b}}
	}
	if d.PayOtherCard != "" {
		orders = append(orders, []service.Command{d.OtherCard()})
	}
	return orders
}

// learnInitial reads the state of a new thing. It returns an error if the request changes nothing that can be compared.
func (r *Runner) learnInitial(ctx context.Context) error {
	runs, err := r.serial(ctx, r.A)
	if err = cmp.Or(err, r.checkCalls()); err != nil {
		return err
	}
	run := runs[0]
	r.references, r.Profile.Serial = runs, append(r.Profile.Serial, verdict.SerialOf(run))
	r.Profile.Initial = run.State
	switch alone := r.Profile.Serial[0]; {
	case alone.State != run.State || alone.Money != provider.Money{}:
		return nil
	case r.State == "":
		return &service.OutputError{Message: "the request moves no money, so --state must give a command that prints " +
			"what the request changes" + r.CallProblems()}
	}
	return r.A.Explain("the command of --state prints the same before and after the request, so either it or the "+
		"service does not work", &service.OutputError{Output: run.State})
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
