package check

import (
	"context"
	"errors"
	"fmt"
	"time"

	"lockcost/bench/internal/poll"
	"lockcost/workloads/provider"
)

// check describes a fault and the requests that are sent around it. After its steps, every check ends
// in the same way; see conclude.
type check struct {
	name, summary string
	steps         []step
}

// step is one action of a check. An inconclusiveError or a notTestedError skips the remaining steps,
// and any other error ends the run.
type step func(context.Context, *trial) error

// catalog returns the checks in the order in which they run. The holder is killed last, which saves a restart.
func catalog() []check {
	return []check{
		{"repeat", "a second request, during and after the payment", []step{holdPayment, contend, askHolder, stallRead}},
		{"simultaneous", "two requests at the same time", []step{askBoth}},
		{"slow-payment", "the payment is slow", []step{holdPayment, prolongPayment}},
		{"paused-holder", "the holder is paused past its lease",
			[]step{requireLease, holdPayment, pauseHolder, endLeases, takeOver, resumeHolder}},
		{"slow-commit", "the commit is slow", []step{holdPayment, stepQueries}},
		{"lost-reply", "the provider's reply is lost", []step{dropReplies}},
		{"decline", "a card is declined, and the customer tries another", []step{requireOtherCard, declineCard}},
		{"other-card", "the reply is lost, and the customer tries another card",
			[]step{requireOtherCard, dropReplies, tryOtherCard}},
		{"redis-down", "Redis is down", []step{killRedis, askEach}},
		{"redis-goes-down", "Redis goes down during the payment", []step{holdPayment, killRedis, finishPayment}},
		{"planned-failover", "Redis fails over on request", []step{failOverAsPlanned, contendAfterFailover}},
		{"crash-unreplicated", "Redis crashes before it replicates the lock",
			[]step{crashPrimary, contendAfterFailover}},
		{"holder-killed", "the holder is killed during the payment", []step{holdPayment, killHolder, endLeases, contend}},
	}
}

// Names returns the names of all checks.
func Names() (names []string) {
	for _, c := range catalog() {
		names = append(names, c.name)
	}
	return names
}

// holdPayment asks for the payment, and leaves the holder waiting for the provider.
func holdPayment(ctx context.Context, t *trial) error {
	t.replies.shut()
	t.ask(t.instances[0])
	return t.awaitHolder(ctx)
}

func (t *trial) awaitHolder(ctx context.Context) error {
	return t.await(ctx, "the service did not call the provider", t.findHolder)
}

// findHolder reports whether an instance has called the provider, and makes it the holder.
func (t *trial) findHolder(l events) bool {
	calls := l.of(called)
	if !calls.any() {
		return false
	}
	t.holder, t.other = t.instances[0], t.instances[1]
	if calls[0].instance != t.holder.name {
		t.holder, t.other = t.other, t.holder
	}
	return true
}

// contend asks the other instance to pay, and verifies that the request got as far as the lock or the
// order. A request that is rejected earlier, for example by a rate limit, would prove nothing.
func contend(ctx context.Context, t *trial) error {
	request := t.ask(t.other)
	if err := t.awaitDecision(ctx, request); err != nil {
		return err
	}
	l := t.events()
	// Once the holder is past its payment, the service may refuse because of the order's state,
	// without trying the lock.
	movedOn := l.of(delayed).any() || l.of(abandoned).any() && !l.of(killed).any()
	if t.calls(l, request).any() || t.attempts(l, request).any() ||
		(!t.contends || movedOn) && l.after(request).of(queried).any() {
		return nil
	}
	return inconclusive("%s answered the second request before it got to the lock or the order%s",
		request.instance, quoteAnswer(l.ending(request).last().answer))
}

func quoteAnswer(a answer) string {
	switch {
	case a.output != "":
		return fmt.Sprintf(": %.100q", a.output)
	case a.err != nil:
		return ": " + a.err.Error()
	}
	return ""
}

// askHolder sends a second request to the holder too, since a reentrant lock might let it in. A
// single-threaded server does not even read that request, so it is not an error if there is no answer.
func askHolder(ctx context.Context, t *trial) error {
	t.wait(ctx, max(2*patience, t.settle()), t.decided(t.ask(t.holder)))
	return nil
}

// stallRead has the other instance read the unpaid order, and then stalls it just before it would try
// the lock, until the holder is done. It does nothing if a request is already waiting for the lock,
// since that request is in the same position.
func stallRead(ctx context.Context, t *trial) error {
	if l := t.events(); !t.contends || len(l.of(called)) > 1 || l.unanswered().by(t.other.name).any() {
		return nil
	}
	// Count the queries of a new request. Unlike the first, it has no connection to open and no
	// statement to prepare.
	request := t.ask(t.other)
	if err := t.awaitDecision(ctx, request); err != nil {
		return err
	}
	l := t.events()
	attempts := t.attempts(l, request)
	if !attempts.any() {
		return nil
	}
	reads := len(l.after(request).before(attempts[0]).of(queried).by(t.other.name))
	if reads == 0 {
		return nil
	}
	t.untilStall.Store(int64(reads))
	t.slow.Store(t.other)
	request = t.ask(t.other)
	err := t.await(ctx, request.instance+" did not answer", func(l events) bool {
		return l.of(stalled).any() || t.decided(request)(l)
	})
	if err != nil {
		return err
	}
	t.replies.open()
	return t.awaitHolderDone(ctx, t.mark())
}

// awaitHolderDone waits until the holder has finished or is blocked. since is the event from which it
// was free to continue.
func (t *trial) awaitHolderDone(ctx context.Context, since event) error {
	return t.await(ctx, t.holder.name+" did not finish the first request", func(l events) bool {
		answer := l.ending(l.of(asked)[0])
		return t.holder.ledger.blocked(since.at, patience) ||
			answer.any() && min(time.Since(answer.last().at), time.Since(since.at)) >= t.settle()
	})
}

// askBoth sends a request to each instance and keeps the two in step, so that both have read before
// either writes, in Redis and in the ledger.
func askBoth(ctx context.Context, t *trial) error {
	const rtt, quiet = 50 * time.Millisecond, 300 * time.Millisecond
	pause, err := t.redis.pauseWrites(ctx)
	if err != nil {
		return notTestedError{fmt.Errorf("it needs Redis 6.2 or later (%w)", err)}
	}
	t.replies.shut()
	t.rtt.Store(int64(rtt))
	t.ask(t.instances[0])
	t.ask(t.instances[1])
	t.wait(ctx, 2*patience, func(l events) bool { return time.Since(l.of(asked, queried).last().at) >= quiet+t.latency })
	if err := errors.Join(t.stepToLock(ctx, pause), pause.end(ctx)); err != nil {
		return err
	}
	if err := t.awaitHolder(ctx); err != nil {
		return err
	}
	t.wait(ctx, max(patience, t.settle()), func(l events) bool {
		return len(l.of(called)) > 1 || !t.asynchronous && l.of(answered).any()
	})
	return nil
}

// stepToLock waits until both instances try to write to Redis, which can take a while on a busy machine.
// If the service writes other keys before its lock, stepToLock lets one write of each instance pass at a time.
// Otherwise one instance could get ahead, and take the lock before the other has looked at it.
func (t *trial) stepToLock(ctx context.Context, pause writePause) error {
	const maxWrites = 10
	for range maxWrites {
		both := false
		t.wait(ctx, patience, func(l events) bool {
			both = pause.waiting(ctx) >= 2
			return both || l.of(called).any() || !t.asynchronous && l.of(answered).any()
		})
		if !both || !t.writesBeforeLock {
			return nil
		}
		if err := pause.step(ctx); err != nil {
			return err
		}
		t.mark() // brings the log up to date
		if t.lock.held(t.events()) {
			return nil
		}
	}
	return nil
}

// stepQueries lets the holder's queries after the payment pass one at a time. Whenever one is waiting and
// the lock is free, the other instance is asked.
func stepQueries(ctx context.Context, t *trial) error {
	const (
		delay = 100 * time.Millisecond
		// A service that polls its ledger never runs out of queries.
		maxRequestsAfterAnswer = 8
	)
	t.slow.Store(t.holder)
	t.queries.shut()
	passed := t.mark()
	t.replies.open()
	for deadline := time.Now().Add(t.plan.Timeout); time.Now().Before(deadline); {
		pending := func(l events) bool { return l.after(passed).of(delayed).any() }
		err := t.await(ctx, t.holder.name+" did not finish the first request", func(l events) bool {
			return pending(l) || t.idle(l)
		})
		switch l := t.events(); {
		case err != nil:
			return err
		case !l.of(delayed).any():
			return notTestedError{errors.New("the service sends nothing to the ledger after the payment")}
		case !pending(l):
			return nil
		}
		if err := poll.Sleep(ctx, delay); err != nil {
			return err
		}
		t.redis.sync()
		if l := t.events(); !t.lock.held(l) && !l.unanswered().by(t.other.name).any() {
			if err := contend(ctx, t); err != nil {
				return err
			}
		}
		l := t.events()
		answer := l.ending(l.of(asked)[0])
		if len(l.of(called)) > 1 || answer.any() && len(l.after(answer[0]).of(asked)) >= maxRequestsAfterAnswer {
			return nil
		}
		passed = t.mark()
		t.queries.admit()
	}
	return inconclusive("%s was still sending queries after %v (--timeout)", t.holder.name, t.plan.Timeout)
}

// dropReplies drops the provider's replies until the service gives up. One lost reply is not enough,
// because Stripe's libraries retry by themselves.
func dropReplies(ctx context.Context, t *trial) error {
	const most = 5 // some services never give up
	t.drops.Store(most)
	t.ask(t.instances[0])
	return t.awaitAttempt(ctx)
}

// awaitAttempt waits until the service has called the provider, and is done with the request.
func (t *trial) awaitAttempt(ctx context.Context) error {
	if err := t.awaitHolder(ctx); err != nil {
		return err
	}
	return t.awaitIdle(ctx)
}

func requireOtherCard(_ context.Context, t *trial) error {
	if t.plan.PayOtherCard == "" {
		return notTestedError{errors.New("it needs --pay-other-card")}
	}
	return nil
}

func (t *trial) changeCard() {
	t.card = t.plan.PayOtherCard
	t.note(cardChanged, "The customer changes the card")
}

// tryOtherCard retries with another card, as a customer would after an error. Later retries use the
// first card again, because a service may refuse the other one until it knows the outcome of the first
// payment.
func tryOtherCard(ctx context.Context, t *trial) error {
	t.endFaults()
	t.changeCard()
	defer func() { t.card = t.plan.Pay }()
	return t.retry(ctx)
}

func declineCard(ctx context.Context, t *trial) error {
	t.declines.Store(true)
	t.ask(t.instances[0])
	if err := t.awaitAttempt(ctx); err != nil {
		return err
	}
	if outcome := t.events().of(called)[0].call.Outcome; outcome != provider.Declined {
		return inconclusive("the first call to the provider was not declined, but %s", outcome)
	}
	t.changeCard()
	return nil
}
