package check

import (
	"context"
	"errors"
	"time"

	"lockcost/bench/internal/poll"
)

// killRedis saves the primary's data and kills it, so that other data of the service, such as a queue,
// survives the restart.
func killRedis(ctx context.Context, t *trial) error {
	t.disturbed = true
	if err := t.redis.primary.Save(ctx).Err(); err != nil {
		return err
	}
	err := t.redis.kill()
	t.note(redisDown, "Redis goes down")
	return err
}

// askEach asks one instance after the other to pay while Redis is down. If the first calls the provider, the
// reply is held back until the second has called it too or given up. askEach keeps asking for a while, because
// a circuit breaker may skip the lock only after several errors.
func askEach(ctx context.Context, t *trial) error {
	const rounds = 20
	outage := 4 * time.Second
	if t.asynchronous { // it answers at once, so allow time for it to give up on Redis
		outage = max(15*time.Second, t.settle())
	}
	t.replies.shut()
	end := time.Now().Add(outage)
	for range rounds {
		for _, in := range t.instances {
			if !t.wait(ctx, t.plan.Timeout, t.decided(t.ask(in))) {
				return inconclusive("%s was still waiting for Redis after %v, so it is unknown whether it pays when it "+
					"gives up. Raise --timeout, or let the Redis client give up sooner", in.name, t.plan.Timeout)
			}
		}
		if t.events().of(called).any() || time.Now().After(end) {
			break
		}
	}
	if t.asynchronous && t.events().of(called).any() { // the other instance may still be trying Redis
		t.wait(ctx, outage, func(l events) bool { return len(l.of(called)) > 1 })
	}
	return nil
}

// finishPayment lets the holder continue while Redis is down. Once the charge is recorded, it does not
// matter if the holder waits for Redis forever.
func finishPayment(ctx context.Context, t *trial) error {
	t.replies.open()
	for deadline := time.Now().Add(t.plan.Timeout); time.Now().Before(deadline); {
		if t.wait(ctx, patience, t.idle) && !t.asynchronous {
			return nil
		}
		if n, err := t.charges(ctx, t.order); err == nil && n != nil && *n > 0 || ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err := poll.Sleep(ctx, retryInterval); err != nil {
			return err
		}
	}
	if t.asynchronous {
		return nil // the service has had time to give up
	}
	return inconclusive("%s was still waiting for Redis after %v (--timeout)", t.holder.name, t.plan.Timeout)
}

// failOverAsPlanned performs a planned failover, and sends the first request at the moment when the replica is
// already promoted but clients still use the old primary. With Sentinel, that state lasts about a second.
func failOverAsPlanned(ctx context.Context, t *trial) error {
	t.disturbed = true
	if err := t.redis.promote(ctx); err != nil {
		return err
	}
	t.note(noted, "The replica is promoted, but clients still use the old primary")
	t.replies.shut()
	request := t.ask(t.instances[0])
	// Wait until the request has got as far as it can, and not just for its first attempt at the lock. Redisson's first
	// attempt fails because no replica acknowledges it, but Redisson then stops waiting for the replica, also for other
	// orders. The wait is short, because Sentinel demotes the replica again unless the failover is completed soon.
	t.wait(ctx, 5*time.Second, t.decided(request))
	if err := t.redis.announce(ctx); err != nil {
		return err
	}
	undecided := t.awaitDecision(ctx, request)
	if err := t.completeFailover(ctx); err != nil {
		return err
	}
	return undecided
}

// crashPrimary lets the service take the lock while the replica is disconnected, and then kills the
// primary. A client that waits only for the replicas that are connected, as Redisson does, is not
// protected from this.
func crashPrimary(ctx context.Context, t *trial) error {
	t.disturbed = true
	if err := t.redis.disconnect(ctx); err != nil {
		return err
	}
	t.note(noted, "The replica is disconnected")
	t.replies.shut()
	if err := t.awaitDecision(ctx, t.ask(t.instances[0])); err != nil {
		return err
	}
	if err := t.redis.kill(); err != nil {
		return err
	}
	t.note(noted, "The primary crashes")
	if err := t.redis.announce(ctx); err != nil {
		return err
	}
	return t.completeFailover(ctx)
}

// completeFailover moves the clients to the new primary, and logs a lost event for each key that the new
// primary does not have.
func (t *trial) completeFailover(ctx context.Context) error {
	if err := t.redis.completeFailover(ctx); err != nil {
		return err
	}
	t.note(noted, "Clients are sent to the new primary")
	l := t.events()
	for _, k := range l.createdKeys() {
		exists, err := t.redis.exists(ctx, k)
		if err != nil {
			return err
		}
		if !exists && l.exists(k) {
			t.record(event{kind: lost, key: k})
		}
	}
	return nil
}

// contendAfterFailover asks the other instance to pay, and repeats the request until that instance has reached
// the new primary. A request that fails because the instance has not reconnected yet proves nothing.
func contendAfterFailover(ctx context.Context, t *trial) error {
	if l := t.events(); !t.findHolder(l) {
		if t.lock.events(l).any() {
			return nil // the service refused to pay with a lock that no replica has
		}
		return inconclusive("A answered before it got to the lock%s", quoteAnswer(l.of(answered).last().answer))
	}
	for deadline := time.Now().Add(t.plan.Timeout); ; {
		err := contend(ctx, t)
		if !errors.As(err, new(inconclusiveError)) {
			return err
		}
		if time.Now().After(deadline) {
			return inconclusive("%s did not reach the new primary within %v (--timeout)", t.other.name, t.plan.Timeout)
		}
		if err := poll.Sleep(ctx, retryInterval); err != nil {
			return err
		}
	}
}
