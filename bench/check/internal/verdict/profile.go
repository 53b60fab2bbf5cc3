// Package verdict judges the run of a schedule by comparing it with serial runs, and explains what went wrong.
// Everything in it is a pure function of recorded logs.
package verdict

import (
	"math"
	"slices"
	"strings"
	"time"

	"lockcost/bench/check/internal/trace"
)

// Profile describes what a service does without a fault.
type Profile struct {
	Steps   [3][]Step // of the user's request, of the other request, and of the webhooks that follow the first
	Locks   []Lock
	Serial  []Serial
	Schema  Schema
	Initial string // the state of a thing that nothing has acted on
	// CallProblem is why a call to the provider had no realistic reply even without a fault, or "" if all had one.
	CallProblem string
	// Idle holds the shapes of the steps that the service makes without a request.
	Idle map[string]bool
	// PollerWrite is a statement among those that changes rows only after a request, or "" if there is none. No schedule
	// can hold it, because only its reply tells that it belongs to the request.
	PollerWrite string
	// Repeated holds the shapes of the writes that a request makes even if it has been done before, such as those to
	// an audit log.
	Repeated map[string]bool

	Repeatable   bool // each repetition of a request is meant to take effect
	Asynchronous bool // it answers before it has done the work
	// RecoveryKnown reports whether the user has said how long the service may take to finish interrupted work.
	RecoveryKnown bool
}

// Position identifies a step of a request. A number would not, because the steps vary between runs.
type Position struct {
	Shape      string
	Occurrence int // from 1
}

// Step is a step that a request makes in every serial run.
type Step struct {
	Position
	Event    trace.Event // from one of those runs
	Acquires bool        // it takes a lock
	Locked   bool        // a lock is held when it is sent
	Late     bool        // it comes after the answer
	// Unlikely marks a plain read of tables that the requests were not seen to write. Such a read can still matter,
	// for example if a trigger writes the table.
	Unlikely bool
}

// Lock describes a key with which a request keeps others out.
type Lock struct {
	DB      int
	Pattern string        // see trace.Pattern
	Lease   time.Duration // the longest that was seen; 0 for none
	// Released is false for a key that the request sets with NX and leaves to expire. That may also be a marker for
	// finished work, so lockcost must not delete it while the request runs.
	Released bool
}

// Patience is how long a caller is assumed to keep trying. A key with a longer TTL outlasts all retries.
const Patience = time.Minute

// FindLocks returns the locks in serial runs of one request each, in the order in which they are taken.
func FindLocks(runs ...trace.Run) (locks []Lock) {
	for _, run := range runs {
		for _, t := range tenures(run.Log, func(trace.Key) bool { return true }) {
			lock := Lock{t.key.DB, trace.Pattern(t.key.Name, run.ID), t.lease, t.released(run.Log)}
			known := slices.ContainsFunc(locks, func(l Lock) bool { return l.DB == lock.DB && l.Pattern == lock.Pattern })
			guarded := run.Log.After(t.taken.Index).Steps().Where(func(e trace.Event) bool {
				return e.Step.Key != t.key.Name && (t.covers(e) || t.ended.Kind == trace.Expired)
			})
			if !known && guarded.Any() && t.looksLikeLock(lock.Released) {
				locks = append(locks, lock)
			}
		}
	}
	return locks
}

// Lock returns the lock that a key belongs to, or nil. id is the ID of the thing that the request acts on.
func (p *Profile) Lock(k trace.Key, id string) *Lock {
	pattern := trace.Pattern(k.Name, id)
	if i := slices.IndexFunc(p.Locks, func(l Lock) bool { return l.DB == k.DB && l.Pattern == pattern }); i >= 0 {
		return &p.Locks[i]
	}
	return nil
}

// onLock reports whether a step is a Redis command whose first key is a lock.
func (p *Profile) onLock(s trace.Step, id string) bool {
	pattern := trace.Pattern(s.Key, id)
	return s.Server == trace.Redis && slices.ContainsFunc(p.Locks, func(l Lock) bool { return l.Pattern == pattern })
}

// OnLock reports whether a step takes, reads or releases a lock.
func (p *Profile) OnLock(s Step) bool {
	return s.Event.Step.Server == trace.Redis &&
		slices.ContainsFunc(p.Locks, func(l Lock) bool { return strings.HasSuffix(s.Shape, " "+l.Pattern) })
}

// Refused reports whether an event is a command on a lock that has changed nothing, as a failed acquire is.
func (p *Profile) Refused(e trace.Event, id string) bool {
	return p.onLock(e.Step, id) && len(e.Reply.Changes) == 0
}

// Background reports whether a step says nothing about the progress of a request. A command on a lock that no serial
// run has is taken for a renewal.
func (p *Profile) Background(s trace.Step, id string) bool {
	shape := s.Shape(id)
	return s.Blocking || p.Idle[shape] || p.Steps[0] != nil && p.onLock(s, id) && p.Count(shape) == 0
}

func (p *Profile) allSteps() []Step { return slices.Concat(p.Steps[:]...) }

// UncountedCalls returns the calls with which the request changes something at a stub, unless it also moves money. The
// user may have forgotten to say that one of them is the payment.
func (p *Profile) UncountedCalls() (calls []string) {
	for _, s := range p.Steps[0] {
		if s.Event.MovedMoney() {
			return nil
		}
		if call := s.Event.Reply.Call; call.Stubbed && call.Changed {
			calls = append(calls, s.Event.Step.Text)
		}
	}
	return calls
}

// Count returns how often a request makes a step with this shape in a serial run.
func (p *Profile) Count(shape string) (n int) {
	for _, s := range p.allSteps() {
		if s.Shape == shape {
			n = max(n, s.Occurrence)
		}
	}
	return n
}

// Positions returns the position of each step of one request.
func Positions(steps trace.Log) (positions []Position) {
	seen := map[string]int{}
	for _, e := range steps {
		seen[e.Shape]++
		positions = append(positions, Position{e.Shape, seen[e.Shape]})
	}
	return positions
}

// StepsOf returns the steps that all the serial runs of one request have in common, without renewals. p.Locks must be
// known.
func (p *Profile) StepsOf(run trace.Run, others ...trace.Run) (steps []Step) {
	held := p.tenures(run)
	events := run.Log.Steps().Where(func(e trace.Event) bool { return !p.Renews(run, e) })
	for i, position := range Positions(events) {
		e := events[i]
		if slices.ContainsFunc(others, func(other trace.Run) bool {
			return len(other.Log.Steps().Like(e.Shape)) < position.Occurrence
		}) {
			continue
		}
		s := Step{Position: position, Event: e, Late: run.Log.Before(e.Index).Of(trace.Answered).Any()}
		for _, t := range held {
			s.Acquires = s.Acquires || t.taken.Index == e.Index
			s.Locked = s.Locked || p.Lock(t.key, run.ID).Released && t.covers(e)
		}
		steps = append(steps, s)
	}
	return steps
}

// Long reports whether a request has too many steps for every pair of them to be tried.
func (p *Profile) Long() bool {
	const maxSteps = 15
	return slices.ContainsFunc(p.Steps[:], func(steps []Step) bool { return len(steps) > maxSteps })
}

// SetSchema sets p.Schema and Step.Unlikely. The steps of both requests must be known.
func (p *Profile) SetSchema(schema Schema) {
	p.Schema = schema
	var written []string
	for _, s := range p.allSteps() {
		if s.Event.Step.Kind > trace.Read {
			written = append(written, s.Event.Step.Tables...)
		}
	}
	isWritten := func(table string) bool { return slices.Contains(written, table) }
	for command := range p.Steps {
		p.Steps[command] = slices.Clone(p.Steps[command])
		for i, s := range p.Steps[command] {
			step := s.Event.Step
			p.Steps[command][i].Unlikely = step.Kind == trace.Read && step.Server == trace.Database &&
				!slices.ContainsFunc(step.Tables, isWritten) && schema.tables(step) != nil
		}
	}
}

// Renews reports whether an event of a run does nothing but extend a lease.
func (p *Profile) Renews(run trace.Run, e trace.Event) bool {
	if len(e.Reply.Changes) != 1 || e.Reply.Changes[0].Event != "expire" {
		return false
	}
	key := e.Reply.Changes[0].Key
	return p.Lock(key, run.ID) != nil &&
		slices.ContainsFunc(run.Log.Before(e.Index).Keys(), func(c trace.Change) bool { return c.Key == key && c.TTL > 0 })
}

// Released reports whether the service has taken locks in a run, and has released them all.
func (p *Profile) Released(run trace.Run) bool {
	all := p.tenures(run)
	return all != nil && !slices.ContainsFunc(all, func(t tenure) bool { return t.ended.Kind != trace.Executed })
}

// tenure is the time in which a key existed.
type tenure struct {
	key          trace.Key
	event        string      // the keyspace notification of its creation
	taken, ended trace.Event // ended is the zero Event if the key still exists
	lease        time.Duration
	overwritten  bool // another request has set the key meanwhile
}

func (p *Profile) tenures(run trace.Run) []tenure {
	return tenures(run.Log, func(k trace.Key) bool { return p.Lock(k, run.ID) != nil })
}

func tenures(log trace.Log, include func(trace.Key) bool) (all []tenure) {
	open := func(k trace.Key) int {
		return slices.IndexFunc(all, func(t tenure) bool { return t.key == k && t.ended.Kind == 0 })
	}
	for _, e := range log {
		if i := open(e.Key); i >= 0 && e.Removes() {
			all[i].ended = e
		}
		for _, c := range e.Reply.Changes {
			switch i := open(c.Key); {
			case i >= 0 && !c.Exists:
				all[i].ended = e
			case i >= 0:
				all[i].lease = max(all[i].lease, c.TTL)
				all[i].overwritten = all[i].overwritten || c.Event == "set" && e.Request != all[i].taken.Request
			case c.Exists && c.Event != "expire" && include(c.Key):
				all = append(all, tenure{key: c.Key, event: c.Event, taken: e, lease: c.TTL})
			}
		}
	}
	return all
}

// end returns the index of the event that has removed the key.
func (t tenure) end() int {
	if t.ended.Kind == 0 {
		return math.MaxInt
	}
	return t.ended.Index
}

// covers reports whether the key existed when the step was sent.
func (t tenure) covers(e trace.Event) bool { return t.taken.Index < e.Index && e.Index <= t.end() }

// released reports whether the request has deleted the key, or has tried to after it had expired.
func (t tenure) released(log trace.Log) bool {
	return t.ended.Kind == trace.Executed ||
		log.After(t.end()).Where(func(e trace.Event) bool { return e.Step.Key == t.key.Name }).Any()
}

// looksLikeLock tells a lock from a queue, a job's data, a cache entry and a rate limit.
func (t tenure) looksLikeLock(released bool) bool {
	deletes := func(c trace.Change) bool { return !c.Exists && c.Name == t.taken.Step.Key }
	if slices.ContainsFunc(t.taken.Reply.Changes, deletes) {
		return false // a release has made it, as Redisson's makes a latch
	}
	if !released {
		words := strings.Fields(strings.ToUpper(t.taken.Step.Text))
		return (slices.Contains(words, "NX") || slices.Contains(words, "SETNX")) && t.lease > 0 && t.lease <= Patience
	}
	return t.event == "set" || t.lease > 0 && slices.Contains([]string{"hset", "hincrby", "incrby"}, t.event)
}
