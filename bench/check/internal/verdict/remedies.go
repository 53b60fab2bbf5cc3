package verdict

import (
	"slices"
	"strings"

	"lockcost/bench/check/internal/provider"
	"lockcost/bench/check/internal/trace"
	"lockcost/bench/check/report"
	"lockcost/results/units"
)

// Remedy is a change to the service that prevents a failure under any fault. Fixing only the immediate cause, such as
// an early release of the lock, often lets another fault produce the same failure.
type Remedy struct{ Name, Advice string }

var (
	conditionalWrite = Remedy{"conditional-write",
		"Begin a transaction with a conditional UPDATE, such as … WHERE NOT done, or with an INSERT under a unique key. " +
			"Make the other writes in that transaction, and only if that statement has changed a row. Do not rely on a lock."}
	atomicUpdate = Remedy{"atomic-update",
		"Let the database compute the new value, as in SET n = n + 1, or read the row with FOR UPDATE, and make all " +
			"writes in that one transaction."}
	oneScript  = Remedy{"one-script", "Read and write the keys in one Lua script, which Redis runs as a whole."}
	inDatabase = Remedy{"use-database",
		"Keep this data in the database, because Redis can lose a write that it has acknowledged."}
	repeatAfterCommit = Remedy{"repeat-after-commit",
		"The write to Redis that follows the commit can be left out. Make it in a retry too, which finds the work done, " +
			"or store it in an outbox in the same transaction."}
	heedError = Remedy{"heed-error",
		"After a step has failed, do not go on as if it had not. Run the whole transaction again, or answer with an error."}
	oneIntent = Remedy{"one-intent",
		"Create one payment intent for each order without confirming it, and store its ID with a conditional UPDATE. " +
			"Confirm only that intent, retrieve it after any error, and replace it only if it is canceled. If it has " +
			"succeeded for the order's total, record the payment with another conditional UPDATE, in one transaction with " +
			"its effects. No claim or marker may keep a retry from these steps."}
	oneRefund = Remedy{"one-refund",
		"Put the ID of your own record into the refund's metadata. Before each call, list the payment's refunds, and " +
			"make the call only if none has that ID. Send ID-1 as the idempotency key, and go on to ID-2 and further " +
			"only after status 500. Record the refund with a conditional UPDATE."}
	unknown   = Remedy{"unknown", "The steps do not show which change would prevent this."}
	storedKey = Remedy{"stored-key",
		"Store an idempotency key with the order before the call, and replace it only after a decline. After any other " +
			"error, and in each retry, first ask the provider whether it has made the payment."}
)

// cures lists the causes whose own advice is the whole remedy.
var cures = []report.Cause{
	wrongSerially, errorAfterCommit, lockNeverExpires, longLease, lockRenewedForever, busyTakenForDone,
	ownKeyTakenForDuplicate, declineIgnored, declineIsFinal, challengeIgnored, onlyPaymentRefunded,
	keyIgnoredByStub, recordedWithoutPayment, canceledIntentKept,
}

func (e evidence) remedy(harm string, causes []report.Cause) Remedy {
	for _, c := range causes {
		if slices.ContainsFunc(cures, func(cure report.Cause) bool { return cure.Name == c.Name }) {
			return Remedy{c.Name, c.Text}
		}
	}
	if e.Asynchronous && !excess(harm) && e.Log.Interrupted() && e.jobAbandoned() && !e.refusedByMarker() {
		return Remedy{jobNotRetried.Name, jobNotRetried.Text}
	}
	// A rollback takes back no call to the provider, so running the transaction again is what repeats such a call.
	repeatedCall := slices.Contains([]string{chargedTwice, refundedTwice, holdLeftOpen}, harm)
	if e.wentOnAfterError() && !repeatedCall {
		return heedError
	}
	aboutMoney := slices.Contains([]string{chargedTwice, wrongAmount, holdLeftOpen, notRecorded, notPaid}, harm) ||
		e.Log.With(provider.ReplayedDecline, provider.ReplayedError, provider.Mismatch).Any() && !excess(harm)
	switch {
	case aboutMoney && causes[0] == hangUp:
		return Remedy{hangUp.Name, hangUp.Text}
	case harm == refundedTwice || aboutMoney && e.onlyRefunds():
		return oneRefund
	case aboutMoney && (excess(harm) || e.Steps[trace.FollowUp] == nil):
		return e.paymentRemedy()
	case !e.usesDatabase():
		if e.Log.Of(trace.Promoted).Any() || causes[0] == markerLost {
			return inDatabase
		}
		return oneScript
	case !excess(harm) && e.lacksOnlyRedisWrites():
		return repeatAfterCommit
	}
	return e.databaseRemedy(harm, causes[0])
}

// databaseRemedy recommends a guard in the database, if the steps show that one is missing.
func (e evidence) databaseRemedy(harm string, cause report.Cause) Remedy {
	separate, marked := e.separateCommits(), !excess(harm) && e.refusedByMarker()
	if len(separate) < 2 && !marked && !e.acceptedSecondWrite() {
		if cause.Kind == report.CauseLimit {
			return unknown
		}
		return Remedy{cause.Name, cause.Text}
	}
	remedy := conditionalWrite
	if e.Repeatable {
		remedy = atomicUpdate
	}
	if marked {
		remedy.Advice += " Remove the key in Redis that marks the work as done, since it keeps a retry out."
	}
	if len(separate) > 1 {
		remedy.Advice += " These writes lack a common transaction: " + strings.Join(separate, "; ") + "."
	}
	return remedy
}

// acceptedSecondWrite reports whether the database has committed a write more often than a request makes it, or the
// writes of both of the user's requests.
func (e evidence) acceptedSecondWrite() bool {
	writes := e.Log.Committed().To(trace.Database).Where(func(w trace.Event) bool { return !e.Repeated[w.Shape] })
	for shape, n := range countShapes(writes) {
		if serial := e.Count(shape); serial > 0 && n > serial {
			return true
		}
	}
	writers := map[int]bool{}
	for _, sent := range e.Log.Of(trace.Sent) {
		writers[sent.Command] = writers[sent.Command] || writes.By(sent.Request).Any()
	}
	return writers[0] && writers[1]
}

// onlyRefunds reports whether the serial runs make a refund, and no payment.
func (e evidence) onlyRefunds() bool {
	return slices.ContainsFunc(e.Serial, func(s Serial) bool { return s.Refunds > 0 }) &&
		!slices.ContainsFunc(e.Serial, func(s Serial) bool { return s.Payments > 0 })
}

// wentOnAfterError reports whether a request was answered as done although one of its statements had failed.
func (e evidence) wentOnAfterError() bool {
	failed := e.Log.Of(trace.Blocked).To(trace.Database).Last()
	return failed.Reply.Error != "" && !e.Job && !e.Asynchronous &&
		e.Log.By(failed.Request).Of(trace.Answered).Last().Done
}

// paymentRemedy recommends a payment intent, unless the service pays with something that has none.
func (e evidence) paymentRemedy() Remedy {
	if slices.ContainsFunc(e.allSteps(), func(s Step) bool {
		path := s.Event.Step.Key
		return s.Event.MovedMoney() && (s.Event.Reply.Call.Stubbed ||
			!strings.HasPrefix(path, "/v1/charges") && !strings.HasPrefix(path, "/v1/payment_intents"))
	}) {
		return storedKey
	}
	return oneIntent
}

// refusedByMarker reports whether an attempt has failed to win a key that records its work as done.
func (e evidence) refusedByMarker() bool {
	return slices.ContainsFunc(e.markers, func(marker tenure) bool {
		return e.Log.Steps().After(marker.taken.Index).Where(func(s trace.Event) bool {
			return s.Shape == marker.taken.Shape && s.Step.Key == marker.key.Name && !s.Modified()
		}).Any()
	})
}

// jobAbandoned reports whether the work is unfinished for lack of another attempt, and not because a marker has kept
// one from it. That is so if the worker has made no step since the fault, or has committed nothing to the database.
func (e evidence) jobAbandoned() bool {
	late := map[string]bool{}
	for _, s := range e.allSteps() {
		late[s.Shape] = late[s.Shape] || s.Late
	}
	byWorker := func(s trace.Event) bool { return late[s.Shape] && s.Step.Server != trace.Redis }
	fault := e.Log.Where(func(s trace.Event) bool { return s.Kind != trace.Restarted && trace.Log{s}.Interrupted() })
	return !e.Log.After(fault.Last().Index).Steps().Where(byWorker).Any() ||
		!e.Log.Committed().Where(byWorker).Any()
}

// lacksOnlyRedisWrites reports whether a run has all the writes to the database that a serial one has, and no more, but
// not all those to Redis.
func (e evidence) lacksOnlyRedisWrites() (lacks bool) {
	made := countShapes(e.Log.Committed())
	for _, s := range e.Steps[0] {
		switch step := s.Event; {
		case !step.Modified() || e.OnLock(s) || e.Repeated[s.Shape] && step.Step.Server != trace.Redis:
		case step.Step.Server == trace.Database && made[s.Shape] != e.Count(s.Shape):
			return false
		case step.Step.Server == trace.Redis && made[s.Shape] < s.Occurrence:
			lacks = true
		}
	}
	return lacks
}

// separateCommits returns the first write of each transaction of the held request, without those of an audit log. If
// a payment lies between them, they cannot be joined, and it returns only those after it.
func (e evidence) separateCommits() (writes []string) {
	open, command := false, 0
	if held := e.Log.Of(trace.Held); held.Any() {
		command = e.Log.By(held[0].Request).Of(trace.Sent, trace.FollowedUp).Last().Command
	}
	for _, s := range e.Steps[command] {
		switch step := s.Event; {
		case step.MovedMoney() && !open:
			writes = nil
		case step.Step.Server != trace.Database || s.Omitted:
		case step.Step.Kind >= trace.Rollback:
			open = false
		case step.Wrote() && !open && !e.Repeated[s.Shape] && s.Late == e.Asynchronous:
			writes, open = append(writes, units.Shorten(step.Step.Text, 40)), step.Reply.InTransaction
		}
	}
	return slices.Compact(writes)
}
