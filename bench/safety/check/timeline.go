package check

import (
	"fmt"
	"time"

	"lockcost/results"
	"lockcost/workloads/provider"
)

// maxTimeline is the number of lines after which a timeline is cut off.
const maxTimeline = 16

// timeline lists what happened to the order, up to the last event that matters. If the order is unfinished, the
// list ends with the service's last answer, which may say why.
func (e evidence) timeline(unfinished bool) (steps []results.CheckStep) {
	l := e.log
	if payments := l.payments(); len(payments) > 1 && e.foreignRelease().Name == "" {
		l = l[:payments[1].seq]
	}
	var start time.Time
	for _, x := range l {
		text := e.describe(x)
		if text == "" {
			continue
		}
		if start.IsZero() {
			start = x.at
		}
		steps = append(steps, results.CheckStep{AtNS: int64(x.at.Sub(start)), Text: text})
		if len(steps) == maxTimeline {
			break
		}
	}
	if last := l.of(answered).last(); unfinished && quoteAnswer(last.answer) != "" {
		text := last.instance + " answers the last retry" + quoteAnswer(last.answer)
		steps = append(steps, results.CheckStep{AtNS: int64(last.at.Sub(start)), Text: text})
	}
	return steps
}

var callTexts = map[provider.Outcome]string{
	provider.Charged:         "%s pays",
	provider.Declined:        "%s tries to pay, and the card is declined",
	provider.Replayed:        "%s calls the provider again; the key prevents a second payment",
	provider.InProgress:      "%s calls the provider again; the key prevents a second payment",
	provider.AlreadyPaid:     "%s calls the provider again; the payment intent is already paid",
	provider.ReplayedDecline: "%s calls the provider, which repeats the decline",
	provider.Mismatch:        "%s calls the provider, which rejects the key",
}

// describe returns the line of an event in the timeline, or "" to leave it out. Redis does not say which
// instance a command came from, so the lines about the lock do not either.
func (e evidence) describe(x event) string {
	switch x.kind {
	case asked:
		if e.consequential(x) {
			return x.instance + " is asked to pay"
		}
	case called:
		text := fmt.Sprintf(callTexts[x.call.Outcome], x.instance)
		if x.call.Outcome == provider.Charged && e.log.before(x).payments().any() {
			text += " again"
		}
		if x.call.Outcome == provider.Charged && x.call.Key != "" && x.call.Intent == "" {
			text += ", with the key " + x.call.Key
		}
		return text
	case dropped:
		return "The provider's reply is lost"
	case abandoned:
		if !e.log.before(x).of(killed).any() {
			return x.instance + " stops waiting for the provider"
		}
	case delayed:
		if x.commit {
			return x.instance + " sends COMMIT, which is delayed"
		}
		if !e.log.of(delayed).where(func(q event) bool { return q.commit }).any() && x.seq == e.log.of(delayed)[0].seq {
			return x.instance + " goes on, but its queries are delayed"
		}
	case stalled:
		return x.instance + " reads from the ledger, and is delayed before it tries the lock"
	case created, deleted, expired, lost:
		if e.lock.matches(x.key) {
			return lockTexts[x.kind]
		}
	}
	return x.text
}

var lockTexts = map[kind]string{
	created: "The lock is taken",
	deleted: "The lock is released",
	expired: "The lease ends",
	lost:    "The new primary does not have the lock",
}

// consequential reports whether a request belongs in the timeline. The first one does, and so do those that led
// to a call to the provider, a delayed read or a change of the lock. Most others are simply refused.
func (e evidence) consequential(request event) bool {
	if request.seq == e.log.of(asked)[0].seq {
		return true
	}
	end := e.log.ending(request).firstOr(e.log.last())
	if e.asynchronous {
		end = e.log.after(request).of(asked).firstOr(e.log.last())
	}
	during := e.log.after(request).before(end)
	return during.of(called, stalled).any() || e.lock.events(during).of(created, deleted).any()
}
