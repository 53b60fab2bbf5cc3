package check

import (
	"slices"
	"time"

	"lockcost/workloads/provider"
)

// kind is the kind of an event.
type kind int

const (
	asked    kind = iota // an instance is asked to pay
	answered             // the user's command that sent that request has exited

	contacted // the provider has received any call
	called    // the provider has received a payment
	replied   // the provider has sent its reply
	dropped   // the provider has closed the connection instead of replying
	abandoned // the caller has closed the connection before the reply

	queried // an instance sends a request to the ledger
	delayed // a request to the ledger is held back
	stalled // a reply of the ledger is held back

	commanded // Redis runs a command on a key of this trial
	created   // a key is created
	leased    // a key's time to live is set
	deleted
	expired
	lost // the new primary does not have a key

	paused
	killed
	redisDown
	redisUp
	cardChanged
	leftOver  // the lock still exists although no request is running
	keptAlive // the lease of a left-over lock is still renewed
	noted     // anything else that belongs in the timeline
)

// event is something that happened to the order of a trial.
type event struct {
	kind     kind
	seq      int // the position in the log, from 1
	at       time.Time
	instance string // A or B; "" for Redis, which does not tell its clients apart
	// start is the seq of the event that this one ends. An answered event ends an asked event. A
	// replied, dropped or abandoned event ends a called event.
	start   int
	call    provider.Call // set for a called event
	answer  answer        // set for an answered event
	commit  bool          // whether a query is a COMMIT
	key     key
	command command // set for a commanded event
	text    string  // describes a fault or a note
}

// answer is the result of a command that asks for a payment. An error does not mean that the service
// is broken, because it may have refused the request on purpose.
type answer struct {
	output string
	err    error
}

// events is a log, or a selection from one, in the order of the log.
type events []event

func (l events) where(keep func(event) bool) (kept events) {
	for _, e := range l {
		if keep(e) {
			kept = append(kept, e)
		}
	}
	return kept
}

func (l events) of(kinds ...kind) events {
	return l.where(func(e event) bool { return slices.Contains(kinds, e.kind) })
}

func (l events) after(x event) events  { return l.where(func(e event) bool { return e.seq > x.seq }) }
func (l events) before(x event) events { return l.where(func(e event) bool { return e.seq < x.seq }) }
func (l events) by(name string) events {
	return l.where(func(e event) bool { return e.instance == name })
}
func (l events) on(k key) events { return l.where(func(e event) bool { return e.key == k }) }

// ending selects the events that end the request or call x (see event.start).
func (l events) ending(x event) events {
	return l.where(func(e event) bool { return e.start == x.seq })
}

// payments selects the calls that moved money.
func (l events) payments() events {
	return l.of(called).where(func(e event) bool { return e.call.Outcome == provider.Charged })
}

// unanswered selects the requests that have no answer in l.
func (l events) unanswered() events {
	return l.of(asked).where(func(e event) bool { return !l.ending(e).any() })
}

// exists reports whether a key exists at the end of l.
func (l events) exists(k key) bool {
	changes := l.on(k).of(created, deleted, expired, lost)
	return changes.any() && changes.last().kind == created
}

func (l events) any() bool { return len(l) > 0 }

// last returns the last event, or the zero event, which precedes all others.
func (l events) last() event {
	if len(l) == 0 {
		return event{}
	}
	return l[len(l)-1]
}

// firstOr returns the first event, or other if there is none.
func (l events) firstOr(other event) event {
	if len(l) == 0 {
		return other
	}
	return l[0]
}
