package check

import (
	"context"
	"errors"
	"fmt"
	"time"

	"lockcost/bench/internal/poll"
)

// inconclusiveError means that a check has not established what it set out to test.
type inconclusiveError struct{ error }

func inconclusive(format string, args ...any) error {
	return inconclusiveError{fmt.Errorf(format, args...)}
}

// notTestedError means that a check does not apply to the service.
type notTestedError struct{ error }

const (
	// patience is how long a request must have been blocked before it counts as waiting for a lock.
	patience = time.Second
	// retryInterval is the pause between requests that are repeated until the service has recovered.
	retryInterval = 250 * time.Millisecond
	// longestWait limits waits that depend on the lease.
	longestWait = time.Minute
)

var errPending = errors.New("pending")

// wait reports whether the log meets a condition within the timeout.
func (t *trial) wait(ctx context.Context, timeout time.Duration, condition func(events) bool) bool {
	return nil == poll.Until(ctx, timeout, func() error {
		if !condition(t.events()) {
			return errPending
		}
		return nil
	})
}

// await waits up to Plan.Timeout for a condition. If the time runs out, it returns an inconclusiveError whose
// message begins with the text in what.
func (t *trial) await(ctx context.Context, what string, condition func(events) bool) error {
	if t.wait(ctx, t.plan.Timeout, condition) {
		return nil
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return inconclusive("%s within %v (--timeout)", what, t.plan.Timeout)
}

func (t *trial) awaitAnswer(ctx context.Context, request event) error {
	return t.await(ctx, request.instance+" did not answer", func(l events) bool { return l.ending(request).any() })
}

// awaitDecision waits until a request has reached the provider, is finished, or is waiting for a lock.
func (t *trial) awaitDecision(ctx context.Context, request event) error {
	return t.await(ctx, request.instance+" neither answered nor paid", t.decided(request))
}

// decided returns a condition that holds once the request has reached the provider, is finished, or is waiting
// for a lock.
func (t *trial) decided(request event) func(events) bool {
	return func(l events) bool {
		return t.calls(l, request).any() || t.finished(l, request) || t.waiting(l, request)
	}
}

// calls selects the calls to the provider that a request may have led to. If the service is asynchronous,
// either instance may have taken the work from a queue, so the calls of both count.
func (t *trial) calls(l events, request event) events {
	if t.asynchronous {
		return l.after(request).of(called)
	}
	return l.after(request).of(called).by(request.instance)
}

// finished reports whether the service has answered a request, and has had the time to act on it.
func (t *trial) finished(l events, request event) bool {
	answer := l.ending(request)
	return answer.any() && (!t.asynchronous || time.Since(answer.last().at) >= t.settle())
}

// waiting reports whether a request is kept out by the lock in Redis, or by one in the ledger.
func (t *trial) waiting(l events, request event) bool {
	if t.instance(request.instance).ledger.blocked(request.at, patience) {
		return true
	}
	attempts := t.lock.events(t.attempts(l, request))
	return attempts.any() && time.Since(attempts[0].at) >= patience &&
		t.lock.held(l) && !t.lock.events(l.after(request)).of(created).any()
}

// idle reports whether every request is answered, and nothing has happened to the order for a while.
func (t *trial) idle(l events) bool {
	active := l.where(func(e event) bool {
		switch e.kind {
		case asked, answered, called, replied, dropped, abandoned, noted:
			return true
		case created, deleted:
			return t.lock.matches(e.key)
		}
		return false
	})
	return !l.unanswered().any() && time.Since(active.last().at) >= t.settle()
}

func (t *trial) awaitIdle(ctx context.Context) error {
	if t.lock != nil { // a request may be waiting for a lock that nobody releases
		t.wait(ctx, min(t.lock.lease, longestWait), t.idle)
	}
	return t.await(ctx, "the service did not finish its requests", t.idle)
}

func (s *service) instance(name string) *instance {
	if name == s.instances[0].name {
		return s.instances[0]
	}
	return s.instances[1]
}
