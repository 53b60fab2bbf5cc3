package check

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"lockcost/bench/internal/poll"
	"lockcost/workloads/provider"
)

// profile describes how the service behaves without a fault. It tells the checks what to wait for.
type profile struct {
	observed     bool
	lock         *lock         // nil if the service has no lock
	renews       *bool         // whether it renews its lease; nil until a check has shown that
	asynchronous bool          // it answers before it has paid
	latency      time.Duration // from a request to its call to the provider
	contends     bool          // a second request during the payment tries to take a lock in Redis
	paysAgain    bool          // a request for a paid order gets as far as the provider
	// writesBeforeLock reports whether the service has a lock, and creates another key in Redis before it.
	writesBeforeLock bool
}

// noLock is the value of Plan.LockKey for a service without a lock.
const noLock = "none"

// observedPayment is how long the provider delays its reply in observePayment. A service that answers the
// request within that time is taken to be asynchronous.
const observedPayment = 500 * time.Millisecond

// settle returns how long the service must be idle before it counts as done.
func (s *service) settle() time.Duration {
	if s.asynchronous {
		return cmp.Or(s.plan.Settle, max(2*time.Second, 3*s.latency))
	}
	return cmp.Or(s.plan.Settle, 250*time.Millisecond)
}

// observe has the service pay two orders without any fault, and fills in s.profile from what it does.
func (s *service) observe(ctx context.Context) error {
	// The monitor starts only now, because a service may configure keyspace notifications itself.
	if err := s.redis.watch(ctx); err != nil {
		return err
	}
	for _, observe := range []step{observePayment, observeRepeats} {
		t, err := s.begin(ctx, s.instances[0])
		if err == nil {
			err = observe(ctx, t)
			t.close()
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err != nil {
			return s.instances[0].explain("without any fault: "+err.Error(), err)
		}
	}
	s.observed = true
	return nil
}

// observePayment finds the lock, and verifies that one request leads to one payment and one record.
func observePayment(ctx context.Context, t *trial) error {
	if err := cmp.Or(holdPayment(ctx, t), poll.Sleep(ctx, observedPayment)); err != nil {
		return err
	}
	l := t.events()
	t.asynchronous = l.of(answered).any() && !l.of(abandoned).any()
	t.latency = l.of(called)[0].at.Sub(l.of(asked)[0].at)
	t.replies.open()
	if err := t.awaitIdle(ctx); err != nil {
		return err
	}
	l = t.events()
	if name := t.plan.LockKey; name != noLock {
		t.lock = findLock(l, t.order, name)
		if t.lock == nil && name != "" {
			return fmt.Errorf("no key matches --lock-key %s: %s", name, describeKeys(l.before(l.of(called)[0])))
		}
		t.writesBeforeLock = t.lock != nil && !t.lock.matches(l.of(created).firstOr(event{}).key)
	}
	// Count only the holder's payments. If the other instance has paid too, that is a double charge, which the
	// checks will report.
	switch n := len(l.payments().by(t.holder.name)); {
	case n == 0 && l.of(called)[0].call.Outcome == provider.Declined:
		return errors.New("the stub has refused the payment")
	case n == 0:
		call := l.of(called)[0].call
		return fmt.Errorf("a new order was not charged, because an earlier order had the same idempotency key or "+
			"payment intent, %s", cmp.Or(call.Intent, call.Key))
	case n > 1 && !l.of(abandoned).any():
		return fmt.Errorf("one request led to %d payments: name only the call that moves money in --payment-path", n)
	}
	return poll.Until(ctx, max(probeWait, t.settle()), func() error {
		n, err := t.charges(ctx, t.order)
		if err == nil && n != nil && *n == 0 {
			return errors.New("the command of --charges prints 0 for an order that was paid")
		}
		return err
	})
}

func describeKeys(l events) string {
	var names []string
	for _, k := range l.createdKeys() {
		names = append(names, k.name)
	}
	if names == nil {
		return "the service writes nothing to Redis before it pays"
	}
	return "before it pays, the service writes " + strings.Join(names[:min(len(names), 10)], ", ")
}

// observeRepeats finds out how far a second request gets, during the payment and after it.
func observeRepeats(ctx context.Context, t *trial) error {
	if err := holdPayment(ctx, t); err != nil {
		return err
	}
	request := t.ask(t.other)
	t.wait(ctx, t.plan.Timeout, t.decided(request))
	t.contends = t.attempts(t.events(), request).any()
	t.replies.open()
	if err := t.awaitIdle(ctx); err != nil {
		return err
	}
	if err := t.endLeftOverLeases(ctx); err != nil {
		return err
	}
	request = t.ask(t.other)
	err := t.awaitIdle(ctx)
	t.paysAgain = t.events().after(request).of(called).any()
	return err
}

// attempts selects the commands after a request that may be attempts to take a lock: those on any key that
// could keep the request out (see lock.exclusive), except for the holder's renewals.
func (t *trial) attempts(l events, request event) events {
	keys, renewals := t.lock.exclusive(l), t.lock.renewals(l)
	// Ignore a lock that was lost in a failover and not created again. Commands on it can only be the holder's
	// attempts to renew it, because an attempt to acquire it would have succeeded.
	keys = slices.DeleteFunc(keys, func(k key) bool { return l.on(k).of(created, lost).last().kind == lost })
	return l.after(request).of(commanded).where(func(e event) bool {
		return slices.Contains(keys, e.key) &&
			!slices.ContainsFunc(renewals, func(r event) bool { return r.at.Sub(e.at).Abs() < sameScript })
	})
}

// sameScript is the longest time between two commands that are assumed to belong to one script.
const sameScript = 2 * time.Millisecond
