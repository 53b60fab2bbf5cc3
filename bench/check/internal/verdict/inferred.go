package verdict

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"lockcost/bench/check/internal/trace"
	"lockcost/results/units"
)

// Inferred holds what lockcost has concluded from a few runs, and takes to be true of all others.
type Inferred struct {
	Locks []Lock
	// Idle holds the steps that the service keeps making without a request, by their shapes.
	Idle map[string]IdleStep
	// StateSteps holds the shapes of the steps that an instance makes for the user's state command.
	StateSteps map[string]bool
	// StartupProblems describes the calls that the provider does not simulate, and that the service has made outside of
	// any request. Each element is a provider.Call.Problem.
	StartupProblems []string
	// Asynchronous reports that the outcome of a request was not yet final when the request was answered.
	Asynchronous bool
	// Independent reports that the state of a thing can still be read when others have been created.
	Independent bool

	Settle     time.Duration // how long the service must make no step before it counts as idle
	LongestGap time.Duration // the longest time without a step during a serial request
	// CreateSettle is like Settle for the work that goes on after the user's create command. It is 0 if none does.
	CreateSettle time.Duration

	// Patient lists the servers for which the service has waited, instead of giving up, for as long as it was tested.
	Patient []trace.Server
	// RenewsNoLeftLock reports that a lock which a request had left behind was not renewed.
	RenewsNoLeftLock bool
}

// Sentences describes the inferences to the user.
func (p *Profile) Sentences() (all []string) {
	add := func(format string, args ...any) { all = append(all, fmt.Sprintf(format, args...)) }
	addIf := func(condition bool, format string, args ...any) {
		if condition {
			add(format, args...)
		}
	}
	for _, l := range p.Locks {
		addIf(l.Released, "A request wins the key %s, and deletes it again.", l.Pattern)
		addIf(!l.Released, "A request wins the key %s, and leaves it.", l.Pattern)
	}
	for _, shape := range slices.Sorted(maps.Keys(p.Idle)) {
		step, when := p.Idle[shape], "now and then"
		if step.Period > 0 {
			when = "every " + seconds(step.Period)
		}
		text, shared := units.Shorten(step.Text, stepWidth), step.Shared || step.Keys != nil
		addIf(!shared, "The idle service sends this %s, so no fault strikes before it: %s", when, text)
		addIf(shared, "The idle service sends this %s, but with other values than a request: %s", when, text)
	}
	for _, problem := range p.StartupProblems {
		add("%s, but a request does not make that call, so it is ignored if it only reads.", problem)
	}
	addIf(len(p.StateSteps) > 0, "--state goes through an instance, so reads do not count as steps while it runs.")
	addIf(p.Asynchronous, "The service answers before it has done the work.")
	addIf(!p.Asynchronous, "The work is done when the service answers.")
	addIf(p.CreateSettle > 0, "The service goes on working after --create, so each schedule waits until it is idle.")
	add("The service counts as idle after %s without a step (--settle).", seconds(p.Settle))
	addIf(p.Independent, "Each thing has a state of its own, so it is read again at the end, in case it has changed.")
	for _, server := range p.Patient {
		add("A client has waited for its server (%s) until --timeout, so later outages of that server are short.", server)
	}
	addIf(p.RenewsNoLeftLock, "A lock that a request had left behind was not renewed, so lockcost does not wait to see "+
		"whether later ones are.")
	return all
}

func seconds(d time.Duration) string { return units.Lease(int64(d.Round(10 * time.Millisecond))) }
