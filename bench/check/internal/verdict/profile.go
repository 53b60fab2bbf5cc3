// Package verdict judges the run of a schedule by comparing it with serial runs, and explains what went wrong.
// Everything in it is a pure function of recorded logs.
package verdict

import (
	"slices"

	"lockcost/bench/check/internal/provider"
	"lockcost/bench/check/internal/trace"
)

// Profile holds all that lockcost has learned about a service.
type Profile struct {
	Steps   [3][]Step // of the user's request, of the other request, and of the webhooks that follow the first
	Serial  []Serial
	Schema  Schema
	Initial string // the state of a thing that nothing has acted on
	// References are an untouched and a finished thing, whose states must not change any more.
	References []trace.Run
	// Problem is why no schedule can pass, such as a call that the provider does not simulate. It is "" if they can.
	Problem string
	// Repeated holds the shapes of the writes that a request makes even if it has been done before, such as those to
	// an audit log.
	Repeated map[string]bool

	Job        bool // the request is one run of a job, which its scheduler will start again
	Repeatable bool // the user says that each repetition of a request is meant to take effect
	// RecoveryKnown reports whether the user has said how long the service may take to finish interrupted work.
	RecoveryKnown bool

	Inferred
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
	Late     bool        // the answer does not wait for it
	// Omitted marks a step that is neither the first nor the last of many with its shape. No fault strikes there.
	Omitted bool
	// Unlikely marks a plain read of tables that the requests were not seen to write. Such a read can still matter,
	// for example if a trigger writes the table.
	Unlikely bool
}

func (p *Profile) allSteps() []Step { return slices.Concat(p.Steps[:]...) }

// NeedsThree reports whether an outcome is one that no two requests in a row have, as when each of two requests undoes
// the other and leaves a record.
func (p *Profile) NeedsThree(outcome Serial) bool {
	return !slices.ContainsFunc(p.Serial, func(s Serial) bool {
		return s.Sent[0]+s.Sent[1] <= 2 && s.State == outcome.State && s.Money == outcome.Money
	})
}

// MovesMoney reports whether any serial run has moved money.
func (p *Profile) MovesMoney() bool {
	return slices.ContainsFunc(p.Serial, func(s Serial) bool { return s.Money != provider.Money{} })
}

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
	for _, steps := range p.Steps {
		for i := range steps {
			if steps[i].Shape == shape {
				n = max(n, steps[i].Occurrence)
			}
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

// MaxRepetitions is how often a request may make a step before only the first and the last of them get faults.
const MaxRepetitions = 5

// StepsOf returns the steps that all the serial runs of one request have in common, without renewals. p.Locks must be
// known.
func (p *Profile) StepsOf(run trace.Run, others ...trace.Run) (steps []Step) {
	events := run.Log.Steps().Where(func(e trace.Event) bool { return !p.Renews(run, e) })
	common := countShapes(events)
	for _, other := range others {
		counts := countShapes(other.Log.Steps())
		for shape, n := range common {
			common[shape] = min(n, counts[shape])
		}
	}
	held, answer := p.tenures(run), run.Log.Of(trace.Answered)
	for i, position := range Positions(events) {
		e, n := events[i], common[position.Shape]
		if position.Occurrence > n {
			continue
		}
		s := Step{
			Position: position, Event: e, Late: answer.Before(e.Index).Any(),
			Omitted: n > MaxRepetitions && 1 < position.Occurrence && position.Occurrence < n,
		}
		for _, t := range held {
			s.Acquires = s.Acquires || t.taken.Index == e.Index
			s.Locked = s.Locked || t.covers(e)
		}
		steps = append(steps, s)
	}
	return steps
}

// Unmatched returns the names of a key that two serial runs both win, if those differ by more than an ID, so that no
// schedule can find it again. It returns nil if there is no such key.
func Unmatched(a, b trace.Run) (keys []string) {
	only := func(run, other trace.Run) trace.Log {
		counts := countShapes(other.Log.Steps())
		return run.Log.Steps().To(trace.Redis).Where(func(e trace.Event) bool {
			return e.Step.Conditional && counts[e.Shape] == 0
		})
	}
	if inA, inB := only(a, b), only(b, a); inA.Any() && inB.Any() {
		return []string{trace.Printable(inA[0].Step.Key), trace.Printable(inB[0].Step.Key)}
	}
	return nil
}

func countShapes(log trace.Log) map[string]int {
	counts := map[string]int{}
	for _, e := range log {
		counts[e.Shape]++
	}
	return counts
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
