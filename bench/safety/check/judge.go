package check

import (
	"cmp"
	"slices"
	"time"

	"lockcost/results"
	"lockcost/workloads/provider"
)

// evidence is everything that is known about a finished trial.
type evidence struct {
	profile
	log      events
	recorded *int // nil if the charges were not counted
}

// judge returns the verdict on the trial, with its causes. doubt, if not nil, says why the fault may not have
// taken effect. unfinished, if not nil, says why the retries were cut short.
func (e evidence) judge(doubt, unfinished error) results.Check {
	c := results.Check{Payments: len(e.log.payments()), Recorded: e.recorded, Reason: e.duplicate()}
	if c.Reason == "" && unfinished == nil {
		c.Reason = e.shortfall()
	}
	c.Causes = e.causes()
	if c.Reason == "" { // if no harm was done, report only the causes that are bugs
		c.Causes = slices.DeleteFunc(c.Causes, func(c results.Cause) bool { return c.Kind != results.CauseBug })
	}
	doubt = cmp.Or(doubt, unfinished, e.unresolved())
	switch {
	case c.Reason != "":
		c.Verdict = results.CheckFailed
	case doubt != nil:
		c.Verdict, c.Reason = results.CheckInconclusive, doubt.Error()
	case len(c.Causes) > 0:
		c.Verdict = results.CheckWarning
	default:
		c.Verdict = results.CheckOK
	}
	c.Timeline = e.timeline(c.Verdict == results.CheckFailed && e.duplicate() == "")
	return c
}

// unresolved returns an error if the trial cannot tell whether the order was finished. That is the case if the
// payment was interrupted, no retry reached the provider, and the recorded charges were not counted. The order
// may then be stuck until something expires.
func (e evidence) unresolved() error {
	if e.recorded != nil || !e.log.of(killed, dropped).any() ||
		e.log.after(e.log.of(killed, dropped)[0]).of(contacted).any() {
		return nil
	}
	return inconclusive("no retry got to the provider, and without --charges it is unknown whether the order was finished")
}

// duplicate returns a description such as "charged twice" if the order was paid or recorded more than once, and
// otherwise "".
func (e evidence) duplicate() string {
	charged, recorded := len(e.log.payments()) > 1, e.recorded != nil && *e.recorded > 1
	switch {
	case charged && recorded:
		return "charged and recorded twice"
	case charged:
		return "charged twice"
	case recorded:
		return "recorded twice"
	}
	return ""
}

// shortfall returns a description such as "never paid" if the order's payment or its record is missing, and
// otherwise "".
func (e evidence) shortfall() string {
	paid := e.log.payments().any()
	switch {
	case !paid && e.recorded != nil && *e.recorded > 0:
		return "recorded, but never paid"
	case !paid:
		return "never paid"
	case e.recorded != nil && *e.recorded == 0:
		return "paid, but not recorded"
	}
	return ""
}

// causes returns the causes for which there is evidence. Problems with the lock come first, followed by those
// with the other safeguards, such as idempotency keys.
func (e evidence) causes() (all []results.Cause) {
	for _, c := range []results.Cause{
		e.secondCall(), e.shortLease(), e.foreignRelease(), e.paidWithoutRedis(), e.stuckLock(), e.key(), e.record(),
	} {
		if c.Name != "" && !slices.Contains(all, c) {
			all = append(all, c)
		}
	}
	return all
}

// secondCall returns the reason why a second call got to the provider after a payment. Like the other methods
// that look for a cause, it returns the zero Cause if it finds none.
func (e evidence) secondCall() (none results.Cause) {
	payments := e.log.payments()
	if !payments.any() || !e.log.after(payments[0]).of(called).any() {
		return none
	}
	first, second := payments[0], e.log.after(payments[0]).of(called)[0]
	l := e.log.before(second)
	switch end := l.ending(first); {
	case l.of(killed).any():
		return holderKilled
	case end.of(dropped).any():
		return replyLost
	case end.of(abandoned).any():
		return gaveUp(end[0].at.Sub(first.at))
	case l.after(first).of(redisDown).any() && !e.paysAgain:
		return recordNeedsRedis
	case e.lock != nil:
		return e.lockFailure(l, first, second)
	case !end.any() || l.of(delayed, paused).any():
		return noExclusion
	case e.paysAgain:
		return noPaidCheck
	}
	return none
}

// lockFailure explains why the lock did not keep the second call out. l ends before that call.
func (e evidence) lockFailure(l events, first, second event) (none results.Cause) {
	locks := e.lock.events(l)
	if l.of(redisDown).any() {
		return none // left to paidWithoutRedis, since the monitor may miss commands after a restart
	}
	if !locks.of(created).before(first).any() {
		return ignoredLock
	}
	taken := locks.of(created).before(first).last()
	ends := locks.on(taken.key).after(taken).of(deleted, expired, lost)
	if !ends.any() {
		switch {
		case len(locks.createdKeys()) > 1:
			return lockKeysDiffer(locks.createdKeys())
		case locks.where(func(c event) bool { return c.kind == commanded && c.command.is("getset") }).any():
			return none // a lock that stores its expiry in its value was taken over
		case !l.use(taken.key).conditional && !e.lock.counter:
			return lockNotAtomic
		}
		return ignoredLock
	}
	end := ends[0]
	switch {
	case !locks.after(end).of(created).any() && !l.ending(first).any():
		return ignoredLock
	case end.kind == lost:
		return lostInFailover
	case end.kind == expired && l.before(end).of(paused).any():
		return holderPaused
	case end.kind == expired && !l.before(end).of(leftOver).any():
		if e.lock.lease < minLease {
			return leaseTooShort(e.lock.lease)
		}
		return leaseEnded(e.lock.lease)
	case end.kind == deleted && !l.before(end).ending(first).any():
		if e.foreignRelease().Name != "" {
			return none
		}
		return releasedEarly
	}
	return e.afterRelease(first, end, second)
}

// afterRelease explains a second call to the provider that came after the holder had received the provider's
// reply and had released the lock.
func (e evidence) afterRelease(first, release, second event) (none results.Cause) {
	holder := e.log.by(first.instance).after(first)
	commits := holder.where(func(q event) bool { return q.kind == queried && q.commit })
	// Find the queries that the first request made after the release. They end where those of another request to the
	// same instance can begin: when that request arrives or, if it was already waiting, when it gets the lock.
	next := holder.after(release).of(asked)
	if holder.before(release).unanswered().any() {
		next = e.lock.events(e.log).after(release).of(created)
	}
	late := holder.after(release).before(next.firstOr(e.log.last())).of(queried)
	switch {
	case e.paysAgain:
		return noPaidCheck
	case holder.before(second).of(delayed).any(), commits.any() && !commits.before(release).any():
		return releasedBeforeCommit
	case e.log.before(release).unanswered().after(first).by(second.instance).any() && (commits.any() || !late.any()),
		e.log.before(release).of(stalled).any():
		return staleRead
	}
	return none
}

// minLease is the shortest lease that is not reported as a mistake. An ordinary payment can outlast a shorter one.
const minLease = time.Second

// shortLease detects a lease that is so short that it must be a mistake.
func (e evidence) shortLease() (none results.Cause) {
	if renewed := e.lock.renewed(e.log); renewed != nil && !*renewed && e.lock.lease < minLease {
		return leaseTooShort(e.lock.lease)
	}
	return none
}

// foreignRelease detects that one request released the lock of another. The evidence is that the lock was
// deleted while its owner was waiting for the provider and another request was running.
func (e evidence) foreignRelease() (none results.Cause) {
	locks := e.lock.events(e.log)
	for _, release := range locks.of(deleted) {
		l := e.log.before(release)
		taken := locks.on(release.key).of(created).before(release).last()
		calls := l.after(taken).of(called)
		if !calls.any() {
			continue
		}
		// Ignore a release by an owner that gave up on the provider. It comes at about the same time as the
		// owner closes its connection, and may be logged first.
		end := e.log.ending(calls[0])
		if end.before(release).any() || end.of(abandoned).any() && end[0].at.Sub(release.at) < retryInterval {
			continue
		}
		// The release may come from the former holder, or from a request that did not get the lock.
		if l.before(taken).of(called).any() || len(l.unanswered()) > 1 || e.asynchronous && len(l.of(asked)) > 1 {
			return releaseWithoutOwner
		}
	}
	return none
}

// paidWithoutRedis finds a call to the provider while Redis was down.
func (e evidence) paidWithoutRedis() (none results.Cause) {
	down := e.log.of(redisDown)
	if e.lock != nil && down.any() && !e.log.before(down[0]).of(called).any() &&
		e.log.after(down[0]).before(e.log.of(redisUp).last()).of(called).any() {
		return ignoredRedisError
	}
	return none
}

// maxLease is the shortest lease that is reported as too long, because an order should not stay locked for that
// long after a crash.
const maxLease = time.Hour

// stuckLock finds a lock that keeps an order from being paid.
func (e evidence) stuckLock() (none results.Cause) {
	calls := e.log.of(called)
	switch {
	case e.lock == nil:
	case e.log.of(keptAlive).any():
		return lockRenewedForever
	case e.log.of(killed).any() && e.lock.lease == 0 && e.lock.held(e.log):
		return lockNeverExpires
	case e.log.of(killed).any() && e.lock.lease >= maxLease:
		return leaseTooLong(e.lock.lease)
	case calls.any() && calls[0].call.Outcome == provider.Declined &&
		e.log.before(e.log.payments().firstOr(e.log.last())).of(leftOver).any():
		return lockNotReleased
	}
	return none
}

// key finds what is wrong with the idempotency keys.
func (e evidence) key() (none results.Cause) {
	payments := e.log.payments()
	switch last := e.log.of(called).last().call.Outcome; {
	case len(payments) > 1 && payments[0].call.Intent != payments[1].call.Intent:
		return intentsDiffer
	case len(payments) > 1 && (payments[0].call.Key == "" || payments[1].call.Key == ""):
		return noKey
	case len(payments) > 1:
		return keysDiffer
	case !payments.any() && (last == provider.ReplayedDecline || last == provider.Mismatch):
		return keyReusedAfterDecline
	case last == provider.Mismatch:
		return parametersDiffer
	}
	return none
}

// record finds what is wrong with the record of a payment.
func (e evidence) record() (none results.Cause) {
	calls, payments := e.log.of(called), e.log.payments()
	switch {
	case e.recorded == nil:
	case len(payments) == 1 && *e.recorded > 1:
		return noUniqueRecord
	case len(payments) == 0 && *e.recorded > 0 && calls.last().call.Outcome == provider.Declined:
		return declineIgnored
	case len(payments) == 1 && *e.recorded == 0 && e.log.of(killed, dropped, abandoned).any() &&
		!e.log.after(payments[0]).of(contacted).any() && !e.lock.held(e.log):
		return notResumed
	}
	return none
}
