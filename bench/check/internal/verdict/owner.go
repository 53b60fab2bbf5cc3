package verdict

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"lockcost/bench/check/internal/trace"
)

// Spins is how many times a step must be repeated, beyond what a serial run does, to count as polling.
const Spins = 2

// Owner decides on whose behalf a step is made, given its run up to the moment when it was sent. If the step has no
// reply yet, the answer is provisional, and says whether a fault may strike before it. When in doubt, a step is the
// request's.
func (p *Profile) Owner(run trace.Run, e trace.Event) trace.Owner {
	idle, isIdle := p.Idle[e.Shape]
	isIdle = isIdle && idle.includes(run, e)
	// An instance may still be starting long after it has become ready.
	starting := e.Step.Kind == trace.Read && slices.Contains(p.StartupProblems, e.Reply.Call.Problem)
	switch {
	case isIdle && e.Modified() && !idle.Modifies && !p.servesState(e):
		return trace.Poller
	case e.MovedMoney():
		return trace.Request
	case isIdle, starting, e.Step.Blocking, e.Reply.Call.EarlierThing, p.servesState(e):
		return trace.Background
	case p.Steps[0] == nil && e.RedisNoOp():
		return trace.Undecided
	case p.Steps[0] == nil || p.Count(e.Shape) > 0:
		return trace.Request
	}

	// Neither the idle service nor a serial run has made this step.
	log, toRedis := run.Log, e.Step.Server == trace.Redis
	switch earlier := log.Like(e.Shape); {
	case toRedis && p.TriedToLock(log, e.Step.Key): // a renewal
	case log.Of(trace.Restarted).At(e.Instance).Any(): // what an instance does when it starts
	case len(earlier) > Spins && !earlier.Where(trace.Event.Wrote).Any(): // BullMQ has polls only while it has a job
	case e.RedisNoOp() && (p.Asynchronous || !log.Serving(e.Instance)): // a poller that is too slow to be known
	case toRedis && p.Asynchronous:
		return trace.Queue
	default:
		return trace.Request
	}
	return trace.Background
}

// servesState reports whether an instance makes a step on behalf of the user's state command. While that command runs,
// this is assumed of the steps that it has caused before, of all reads, and of the Redis commands that no request
// sends. Any other write may be that of a worker.
func (p *Profile) servesState(e trace.Event) bool {
	harmless := e.Step.Kind == trace.Read || e.Step.Server == trace.Redis && p.Count(e.Shape) == 0
	return e.DuringState && (p.StateSteps[e.Shape] || harmless && len(p.StateSteps) > 0)
}

// IdleStep is a step of a poller, a heartbeat or a periodic job.
type IdleStep struct {
	Text     string
	Period   time.Duration // the longest time between two of them at one instance; 0 if it is not known
	Modifies bool          // it changes data even without a request
	// Keys lists the keys with which the step is idle, if a request sends it with others. Otherwise it is nil.
	Keys []string
	// Shared reports that a request may send the step too, with other values. Values are those that the idle service
	// always sends.
	Shared bool
	Values []string
}

// includes reports whether a step with the shape of s is one of the idle service.
func (s IdleStep) includes(run trace.Run, e trace.Event) bool {
	return (s.Keys == nil || slices.Contains(s.Keys, e.Step.Key)) && (!s.Shared || !s.Differs(run, e))
}

// Differs reports whether a step with the shape of s names the thing of its run, or comes during a request and lacks a
// value that the idle service always sends.
func (s IdleStep) Differs(run trace.Run, e trace.Event) bool {
	values := slices.Clone(e.Step.Values)
	for _, always := range s.Values {
		if i := slices.Index(values, always); i >= 0 {
			values = slices.Delete(values, i, i+1)
		} else if run.Log.Before(e.Index).Serving(e.Instance) {
			return true
		}
	}
	id := regexp.MustCompile(`(^|[^\pL\pN])` + regexp.QuoteMeta(strings.ToValidUTF8(run.ID, "")) + `($|[^\pL\pN])`)
	return slices.ContainsFunc(values, func(v string) bool { return id.MatchString(notAnID.ReplaceAllString(v, "")) })
}

// notAnID matches the dates, times and fractions that a small ID can be a part of.
var notAnID = regexp.MustCompile(`\b\d{4}-\d\d-\d\d([ T][\d:.+-]+)?|\b\d+\.\d+\b`)
