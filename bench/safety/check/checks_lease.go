package check

import (
	"context"
	"errors"
	"fmt"
	"time"

	"lockcost/bench/internal/poll"
	"lockcost/results/units"
)

// This file has the steps in which a lease ends: during a slow payment, or while the holder is paused or dead.

// slowPayment returns how long the slow payment takes: a little longer than the lease.
func (s *service) slowPayment() time.Duration {
	switch {
	case s.plan.SlowPayment > 0:
		return s.plan.SlowPayment
	case s.lock == nil || s.lock.lease == 0:
		return 5 * time.Second
	}
	return min(s.lock.lease+time.Second, longestWait).Round(time.Second)
}

// prolongPayment keeps the provider's reply held back for as long as the slow payment takes, and meanwhile asks
// the other instance to pay. It really waits, instead of making the lease expire early, so that the holder has
// time to renew its lease or give up on the provider, and the second request has time to give up on the lock.
func prolongPayment(ctx context.Context, t *trial) error {
	start := t.events().of(called)[0].at
	if err := contend(ctx, t); err != nil {
		return err
	}
	request := t.events().of(asked).last()
	over := func(l events) bool { return len(l.payments()) > 1 || l.of(abandoned).any() && t.idle(l) }
	duration := t.slowPayment()
	if !t.wait(ctx, time.Until(start.Add(duration)), over) && t.plan.SlowPayment == 0 {
		// The holder may have extended its lease once, or have a second lock with a longer one.
		duration = max(duration, min(t.lastExpiry(t.events()).Sub(start)+time.Second, longestWait).Round(time.Second))
		t.wait(ctx, time.Until(start.Add(duration)), over)
	}
	t.summary = "the payment takes " + units.Lease(int64(duration))
	if t.lock != nil && t.lock.lease >= duration {
		t.summary += ", which is less than the lease"
	}
	// Wait for the second request to end, because after waiting for the lock it may still pay without it.
	if !t.wait(ctx, time.Until(request.at.Add(t.plan.Timeout)), func(l events) bool {
		return l.ending(request).any() || t.calls(l, request).any()
	}) {
		t.summary = fmt.Sprintf("the payment takes %s, and %s still waits for it",
			units.Lease(int64(time.Since(start).Round(time.Second))), request.instance)
	}
	if l := t.events(); len(l.payments()) > 1 || !l.ending(request).any() {
		return nil
	}
	return contend(ctx, t)
}

// lastExpiry returns when the last of the order's locks will expire. It ignores locks whose lease is renewed
// periodically.
func (t *trial) lastExpiry(l events) (last time.Time) {
	const watchdog = 3 // the first lease and two renewals indicate periodic renewal
	for _, k := range t.expiring(l) {
		leases := l.on(k).of(commanded).where(func(e event) bool {
			return e.command.lease(e.at) > 0 && !e.command.sets()
		})
		if len(l.on(k).of(leased)) >= watchdog {
			continue
		}
		end := l.on(k).of(created).last().at.Add(l.use(k).lease)
		if e := leases.last(); leases.any() {
			end = e.at.Add(e.command.lease(e.at))
		}
		if end.After(last) {
			last = end
		}
	}
	return last
}

func requireLease(_ context.Context, t *trial) error {
	if t.lock != nil && t.lock.lease == 0 {
		return notTestedError{errors.New("the lock has no lease")}
	}
	return nil
}

// pauseHolder pauses the holder's processes, and then lets the provider send its reply. The reply stays unread
// in the holder's socket.
func pauseHolder(ctx context.Context, t *trial) error {
	t.pause(t.holder)
	if err := poll.Sleep(ctx, sameCommand); err != nil { // let the requests in flight arrive
		return err
	}
	t.note(paused, t.holder.name+" is paused")
	t.replies.admit()
	return poll.Sleep(ctx, retryInterval) // lets resumeHolder detect a process that SIGSTOP missed
}

// takeOver asks the other instance to pay once the lease has ended. If the request does not reach the
// provider, something else keeps it out, such as a status in the ledger. That status may expire too,
// so takeOver waits in real time and asks again.
func takeOver(ctx context.Context, t *trial) error {
	pause := t.events().of(paused).last()
	tookOver := func(l events) bool {
		return l.after(pause).of(contacted).any() || t.other.ledger.blocked(pause.at, patience)
	}
	if err := contend(ctx, t); err != nil || tookOver(t.events()) {
		return err
	}
	t.wait(ctx, time.Until(pause.at.Add(t.slowPayment())), tookOver)
	if err := contend(ctx, t); err != nil || tookOver(t.events()) {
		return err
	}
	duration := units.Lease(int64(t.slowPayment()))
	t.summary = "the holder is paused for " + duration
	if t.plan.SlowPayment > 0 {
		return nil
	}
	return inconclusive("something other than a lock in Redis still kept %s out. If it has a timeout, set "+
		"--slow-payment to a longer time; otherwise set it to any duration", t.other.name)
}

// resumeHolder lets the holder finish while the other instance is waiting for the provider. A release
// that does not check the owner then deletes the other instance's lock.
func resumeHolder(ctx context.Context, t *trial) error {
	l := t.events()
	if l.after(l.of(paused).last()).by(t.holder.name).of(queried, answered).any() {
		return inconclusive("SIGSTOP did not stop the process that pays; is it a child of --start?")
	}
	resumed := t.note(noted, t.holder.name+" resumes")
	t.resume()
	return t.awaitHolderDone(ctx, resumed)
}

func killHolder(ctx context.Context, t *trial) error {
	t.record(event{kind: killed, instance: t.holder.name, text: t.holder.name + " is killed"})
	t.holder.process.kill()
	if !t.wait(ctx, probeWait, func(l events) bool { return l.of(abandoned).any() }) {
		return inconclusive("SIGKILL did not end the process that pays; is it a child of --start?")
	}
	t.replies.open()
	return nil
}

// endLeases makes the lock expire now, instead of waiting for its TTL. The holder must be paused or dead,
// because a running holder might have renewed the lease before it really expired.
func endLeases(ctx context.Context, t *trial) error {
	for _, k := range t.expiring(t.events()) {
		if err := t.redis.expire(ctx, k); err != nil {
			return err
		}
	}
	t.redis.sync()
	return nil
}

// expiring returns the existing keys that could keep a second request out, and that would expire if a check
// really waited for the lock's lease to end. It omits long-lived keys, such as a marker that lasts for a day.
func (t *trial) expiring(l events) (keys []key) {
	longest := longestWait
	if t.lock != nil {
		longest = max(longest, t.lock.lease)
	}
	for _, k := range t.lock.exclusive(l) {
		if lease := l.use(k).lease; l.exists(k) && lease > 0 && (lease <= longest || t.lock.matches(k)) {
			keys = append(keys, k)
		}
	}
	return keys
}
