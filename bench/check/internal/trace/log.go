package trace

import (
	"slices"
	"time"

	"lockcost/bench/check/internal/provider"
)

// FollowUp is the number of a command that follows the user's requests, whose numbers are 0 and 1. A follow-up is a
// delivery of webhooks, or the user's reconciling command.
const FollowUp = 2

// NoRequest is the Request of an event that belongs to none.
const NoRequest = -1

// Event is an entry of a Log.
type Event struct {
	Kind     EventKind
	Index    int           // the position in the log
	At       time.Duration // since the first event
	Instance string        // "A" or "B"
	Request  int           // the number of the request that it belongs to, from 0 in the order of sending

	Command int  // for Sent: 0 for the user's request, and 1 for the other request
	Retry   bool // for Sent: the request repeats one that has failed; for FollowedUp: the webhooks were sent before
	Closing bool // for Sent: the request follows the schedule, to see whether the service still works
	Shared  bool // for Sent: Instance is still busy with another request
	Done    bool // for Answered: the command's exit status was 0

	Step        Step
	Notifiable  bool   // the provider had webhooks to send when the step was sent
	Shape       string // see Step.Shape
	Reply       Reply
	ReplyLost   bool
	DuringState bool // the user's state command was running when the step was sent
	Owner       Owner

	Key  Key
	Text string
}

// Background reports whether the event says nothing about the progress of a request.
func (e Event) Background() bool { return e.Owner == Background || e.Owner == LastPoll }

// Polled reports whether the event is a step with which a poller has found work.
func (e Event) Polled() bool { return e.Owner == Poller || e.Owner == LastPoll }

// Busy reports whether the event shows that the service is not idle.
func (e Event) Busy() bool { return !e.Background() && e.Owner != Undecided }

// Durable reports whether the event is a step that leaves something behind even if its sender dies at once.
func (e Event) Durable() bool {
	switch {
	case e.Kind != Executed:
		return false
	case e.Step.Server == Redis:
		return len(e.Reply.Changes) > 0
	}
	return e.Reply.Error == "" && (e.Step.Kind == Commit || e.Wrote() && !e.Reply.InTransaction)
}

// MayPersist is like Durable, but includes a SELECT outside a transaction that calls an unknown function.
func (e Event) MayPersist() bool {
	return e.Durable() || e.Step.Kind == Query && !e.Reply.InTransaction
}

// Changed reports whether the event is a step that may have changed something, even if only until a rollback.
func (e Event) Changed() bool { return e.MayPersist() || e.Wrote() }

// Removes reports whether the event says that Key is gone.
func (e Event) Removes() bool { return e.Kind.Traits().RemovesKey }

// Wrote reports whether the event is a statement that has changed a row, or a call that has changed something at
// the provider.
func (e Event) Wrote() bool {
	return e.Kind == Executed && e.Step.Server != Redis && e.Step.Kind == Write && e.Reply.Error == "" && !e.Reply.Empty
}

// Modified reports whether the event is a step that has changed a key, a row or an object at the provider.
func (e Event) Modified() bool { return e.Wrote() || len(e.Reply.Changes) > 0 }

// RedisNoOp reports whether the event is a Redis command that has changed nothing, such as a read or an empty poll.
func (e Event) RedisNoOp() bool { return e.Kind == Executed && e.Step.Server == Redis && !e.Modified() }

// MovedMoney reports whether the event is a call that has charged, refunded, or changed a hold on a card.
func (e Event) MovedMoney() bool { return e.Reply.Call.Money != provider.Money{} }

// Paid reports whether the event is a call that has charged a card, or captured a payment.
func (e Event) Paid() bool { return e.Reply.Call.Money.Paid > 0 }

// Refunded reports whether the event is a call that has refunded a payment.
func (e Event) Refunded() bool { return e.Reply.Call.Money.Paid < 0 }

// Log is what has happened in one schedule, in order. Steps are logged when their server has replied.
type Log []Event

// Where selects the events for which keep returns true.
func (l Log) Where(keep func(Event) bool) (selected Log) {
	for _, e := range l {
		if keep(e) {
			selected = append(selected, e)
		}
	}
	return selected
}

// Of selects the events of the given kinds.
func (l Log) Of(kinds ...EventKind) Log {
	return l.Where(func(e Event) bool { return slices.Contains(kinds, e.Kind) })
}

// Steps selects the steps that have reached their server, without those in the background.
func (l Log) Steps() Log {
	return l.Where(func(e Event) bool { return e.Kind == Executed && !e.Background() })
}

// To selects the steps that were sent to a server.
func (l Log) To(server Server) Log {
	return l.Where(func(e Event) bool { return e.Step.Server == server })
}

// At selects the events of an instance.
func (l Log) At(instance string) Log {
	return l.Where(func(e Event) bool { return e.Instance == instance })
}

// By selects the events of a request.
func (l Log) By(request int) Log { return l.Where(func(e Event) bool { return e.Request == request }) }

// NotBy selects the events of all other requests.
func (l Log) NotBy(request int) Log {
	return l.Where(func(e Event) bool { return e.Request != request })
}

// Like selects the steps with a shape.
func (l Log) Like(shape string) Log { return l.Where(func(e Event) bool { return e.Shape == shape }) }

// After selects the events whose Index is greater than index.
func (l Log) After(index int) Log { return l.Where(func(e Event) bool { return e.Index > index }) }

// Before selects the events whose Index is less than index.
func (l Log) Before(index int) Log { return l.Where(func(e Event) bool { return e.Index < index }) }

// Any reports whether the log has an event.
func (l Log) Any() bool { return len(l) > 0 }

// Last returns the last event, or the zero Event.
func (l Log) Last() Event {
	if len(l) == 0 {
		return Event{}
	}
	return l[len(l)-1]
}

// Interrupted reports whether a fault has kept a request from its ordinary course.
func (l Log) Interrupted() bool {
	return l.Where(func(e Event) bool {
		return e.Kind.Traits().Interrupts || e.ReplyLost || e.Reply.Call.ServerError
	}).Any()
}

// Serving reports whether a request is running at an instance when the log ends.
func (l Log) Serving(instance string) bool {
	at := l.Of(Sent, FollowedUp, Answered).At(instance)
	return len(at) > 2*len(at.Of(Answered))
}

// Problem returns why a call of a request to the provider has had no realistic reply, or "" if all have had one.
func (l Log) Problem() string {
	return l.Steps().Where(func(e Event) bool { return e.Reply.Call.Problem != "" }).Last().Reply.Call.Problem
}

// With selects the calls to the provider that have had one of the outcomes.
func (l Log) With(outcomes ...provider.Outcome) Log {
	return l.Where(func(e Event) bool { return slices.Contains(outcomes, e.Reply.Call.Outcome) })
}

// Money returns how much money has moved in all.
func (l Log) Money() (sum provider.Money) {
	for _, e := range l {
		sum = sum.Plus(e.Reply.Call.Money)
	}
	return sum
}

// Committed selects the steps that have changed a key, or a row in a transaction that was committed.
func (l Log) Committed() (writes Log) {
	committed := map[int64]bool{} // by connection, how its next transaction ends
	for _, e := range slices.Backward(l.Steps()) {
		if e.Step.Kind >= Rollback {
			committed[e.Step.Connection] = e.Durable()
		}
		if e.Step.Server != Provider && e.Modified() && (!e.Reply.InTransaction || committed[e.Step.Connection]) {
			writes = append(writes, e)
		}
	}
	slices.Reverse(writes)
	return writes
}

// LiveKey is a key that exists, with its latest change.
type LiveKey struct {
	Change
	Written Event
}

// Expiry returns when the key expires, in the time of Event.At. It is meaningless if the key has no TTL.
func (k LiveKey) Expiry() time.Duration { return k.Written.At + k.TTL }

// Keys returns the keys that were written in the log and that still exist at its end, the latest last.
func (l Log) Keys() (existing []LiveKey) {
	seen := map[Key]bool{}
	for _, e := range slices.Backward(l) {
		for _, c := range e.Reply.Changes {
			if !seen[c.Key] && c.Exists {
				existing = append(existing, LiveKey{c, e})
			}
			seen[c.Key] = true
		}
		if e.Removes() {
			seen[e.Key] = true
		}
	}
	slices.Reverse(existing)
	return existing
}

// Run is everything that is known about one run of a schedule.
type Run struct {
	ID    string // what the user's create command has printed
	Thing int    // the number of the thing at the provider
	Log   Log
	State string // what the user's state command has printed at the end
	// Doubt is the reason why the run proves nothing, such as a step that was not reached. It is "" if there is none.
	Doubt string
	// Unfinished reports that the service never became idle, so that State is not final.
	Unfinished bool
}

// Part returns the run with a part of its log: 0 is that before the first follow-up, 1 is the first follow-up, and so
// on.
func (r Run) Part(n int) Run {
	r.Log = r.Log.Where(func(e Event) bool {
		if e.Kind == FollowedUp {
			n--
		}
		return n == 0
	})
	return r
}
