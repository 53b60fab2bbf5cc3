package check

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"lockcost/bench/internal/experiment"
	"lockcost/bench/internal/poll"
	"lockcost/env"
	"lockcost/results"
	"lockcost/workloads/provider"
)

// Run starts the servers and the service, runs the checks of a valid plan, and stops everything again.
// After cancellation or an error it returns the checks that were finished, or nil if the service was not
// ready by then. An error of one of the user's commands is an *OutputError.
func Run(
	ctx context.Context, plan Plan, servers env.Provider, progress func(experiment.Progress),
) (*results.CheckReport, error) {
	return runChecks(ctx, plan, plan.selected(), servers, progress)
}

func runChecks(
	ctx context.Context, plan Plan, checks []check, servers env.Provider, progress func(experiment.Progress),
) (report *results.CheckReport, err error) {
	progress(experiment.Progress{Step: "starting the servers"})
	stack, err := servers.Start(ctx, spec(plan.Topology))
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, stack.Close()) }()
	s, err := newService(plan, stack)
	if err != nil {
		return nil, err
	}
	defer s.close()
	progress(experiment.Progress{Step: "starting two instances of the service"})
	for _, prepare := range []func(context.Context) error{s.setUp, s.startInstances, s.observe} {
		if err := prepare(ctx); err != nil {
			return nil, err
		}
	}

	report = &results.CheckReport{Asynchronous: s.asynchronous, IgnoredCalls: s.suspectCalls()}
	if s.lock != nil {
		report.Lock = &results.ServiceLock{Key: s.lock.label, DB: s.lock.db, LeaseNS: int64(s.lock.lease)}
	}
	for i, c := range checks {
		progress(experiment.Progress{
			Step: fmt.Sprintf("check %d of %d: %s", i+1, len(checks), c.name), Done: i, Total: len(checks),
		})
		if err := s.run(ctx, c, report); err != nil {
			return report, fmt.Errorf("%s: %w", c.name, err)
		}
	}
	return report, nil
}

// suspectCalls returns the calls to the provider that were not counted, but might have moved money.
func (s *service) suspectCalls() []string {
	return slices.DeleteFunc(s.gateway.Ignored(), func(call string) bool {
		return strings.HasPrefix(call, "GET ") || strings.HasPrefix(call, "POST /v1/payment_intents")
	})
}

// startInstances starts the instances that are not running. They start one after the other, because both
// may want to create the schema.
func (s *service) startInstances(ctx context.Context) error {
	for _, in := range s.instances {
		if in.running() {
			continue
		}
		if err := in.ensureReady(ctx); err != nil {
			return err
		}
	}
	return nil
}

// run runs a check, and adds its result to the report.
func (s *service) run(ctx context.Context, c check, report *results.CheckReport) error {
	start := time.Now()
	if err := s.startInstances(ctx); err != nil {
		return err
	}
	t, err := s.begin(ctx, s.instances[0])
	if err != nil {
		return err
	}
	defer t.close()
	t.summary = c.summary
	result, err := t.perform(ctx, c.steps)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if err != nil {
		return err
	}
	result.Name, result.Summary, result.DurationNS = c.name, t.summary, int64(time.Since(start))
	result.Accepted = slices.Contains(s.plan.Accept, c.name)
	report.Checks = append(report.Checks, result)
	if report.Lock != nil && report.Lock.Renewed == nil {
		s.renews = s.lock.renewed(t.events())
		report.Lock.Renewed = s.renews
	}
	return nil
}

// perform runs the steps of a check, then ends the fault and retries the order, and returns the verdict.
func (t *trial) perform(ctx context.Context, steps []step) (results.Check, error) {
	var doubt error
	for _, step := range steps {
		doubt = step(ctx, t)
		if doubt != nil {
			break
		}
	}
	if errors.As(doubt, new(notTestedError)) {
		t.endFaults()
		return results.Check{Verdict: results.CheckNotTested, Reason: doubt.Error()}, t.awaitIdle(ctx)
	}
	if doubt != nil && !errors.As(doubt, new(inconclusiveError)) {
		return results.Check{}, doubt
	}
	unfinished := t.conclude(ctx)
	if unfinished != nil && !errors.As(unfinished, new(inconclusiveError)) {
		return results.Check{}, unfinished
	}
	// Report a command that the shell did not find as an error, and not as an order that was never paid. This
	// can happen with --pay-other-card, the only command that has not run before the checks.
	if typos := t.events().where(func(e event) bool { return notFound(e.answer.err) }); typos.any() {
		return results.Check{}, typos[0].answer.err
	}
	recorded, err := t.charges(ctx, t.order)
	if err != nil && unfinished == nil {
		return results.Check{}, err
	}
	if unfinished != nil {
		t.stopInstances() // a request that is stuck could pay during the next check
	}
	e := evidence{profile: t.profile, log: t.events(), recorded: recorded}
	return e.judge(doubt, unfinished), nil
}

func (t *trial) stopInstances() {
	for _, in := range t.instances {
		in.process.kill()
	}
}

// conclude ends the fault, and retries as a customer would: at least once at each instance, and until the
// order is paid and recorded.
func (t *trial) conclude(ctx context.Context) error {
	t.endFaults()
	if t.events().of(redisDown).any() {
		t.note(redisUp, "Redis is restarted") // log it first: a client may reconnect before restore returns
	}
	if t.disturbed {
		if err := t.redis.restore(ctx); err != nil {
			return err
		}
	}
	if err := t.awaitIdle(ctx); err != nil {
		return err
	}
	if err := t.retryUntilPaid(ctx); err != nil {
		return err
	}
	// Retry at any instance that missed its retry because it had crashed or had not reconnected to Redis.
	again := false
	for _, in := range t.instances {
		if t.events().of(killed).by(in.name).any() || in.running() && !t.disturbed {
			continue
		}
		if err := in.ensureReady(ctx); err != nil {
			return inconclusive("after the fault, %v", err)
		}
		again = true
	}
	if !again {
		return nil
	}
	return t.retryUntilPaid(ctx)
}

func (t *trial) retryUntilPaid(ctx context.Context) error {
	for deadline := time.Now().Add(t.plan.Timeout); len(t.events().payments()) < 2; {
		if err := t.retry(ctx); err != nil {
			return err
		}
		recorded, err := t.charges(ctx, t.order)
		l := t.events()
		paid := l.payments().any() && err == nil && (recorded == nil || *recorded > 0)
		outcome := l.of(called).last().call.Outcome
		hopeless := outcome == provider.ReplayedDecline || outcome == provider.Mismatch ||
			l.of(keptAlive).any() || !slices.ContainsFunc(t.instances, (*instance).running)
		if paid || hopeless || time.Now().After(deadline) {
			break
		}
		if err := poll.Sleep(ctx, retryInterval); err != nil {
			return err
		}
	}
	return nil
}

// retry asks each instance once.
func (t *trial) retry(ctx context.Context) error {
	if err := t.endLeftOverLeases(ctx); err != nil {
		return err
	}
	for _, in := range t.instances {
		if !in.running() {
			continue
		}
		if err := t.awaitAnswer(ctx, t.ask(in)); err != nil {
			return err
		}
	}
	return t.awaitIdle(ctx)
}

// endLeftOverLeases makes a lock that the idle service has left behind expire now, because only a
// retry after its expiry can finish the order.
func (t *trial) endLeftOverLeases(ctx context.Context) error {
	l := t.events()
	if t.lock.held(l) && !l.of(leftOver).any() {
		t.watchLeftOver(ctx, t.note(leftOver, "No request is running, but the lock still exists"))
	}
	l = t.events()
	if len(t.expiring(l)) == 0 || l.of(keptAlive).any() {
		return nil
	}
	t.pause(t.instances...)
	defer t.resume()
	return endLeases(ctx, t)
}

// watchLeftOver watches a lock that a failed payment has left behind, and logs a keptAlive event if its lease
// is still being renewed. Such a lock would never expire.
func (t *trial) watchLeftOver(ctx context.Context, since event) {
	l := t.events()
	failed := l.of(dropped, abandoned).any() || l.of(called).any() && !l.payments().any()
	if !failed || l.of(killed).any() || t.renews != nil && !*t.renews {
		return
	}
	renewed := func(l events) bool { return t.lock.renewals(l).after(since).any() }
	if t.wait(ctx, min(t.lock.lease, longestWait)*2/3, renewed) {
		t.note(keptAlive, "Its lease is renewed")
	}
}
