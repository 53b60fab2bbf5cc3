package verdict

import (
	"slices"

	"lockcost/bench/check/internal/provider"
	"lockcost/bench/check/internal/trace"
)

// answers counts what the callers of a run were told, for each of the two requests. Unless a request is repeatable,
// all its callers ask for one effect, and count as one.
type answers struct {
	repeatable bool
	done       [2]int
	unknown    [2]int // the failures of which the service could not know whether they had taken effect
}

func (p *Profile) answers(run trace.Run) answers {
	a := answers{repeatable: p.Repeatable}
	for _, sent := range run.Log.Of(trace.Sent) {
		switch {
		case answerTo(run.Log, sent).Done:
			a.done[sent.Command]++
		case resultUnknown(run.Log, sent):
			a.unknown[sent.Command]++
		}
	}
	if !p.Repeatable {
		a.done = [2]int{min(a.done[0], 1), min(a.done[1], 1)}
	}
	return a
}

// admit reports whether a serial run does no request of which the service has known better than to say "failed".
func (a answers) admit(s Serial) bool {
	for c, n := range s.Done {
		if !a.repeatable {
			n = min(n, 1)
		}
		if n > a.done[c]+a.unknown[c] {
			return false
		}
	}
	return true
}

// answerTo returns the answer to a request, or the zero Event if there is none yet.
func answerTo(log trace.Log, sent trace.Event) trace.Event {
	answers := func(e trace.Event) bool { return e.Kind == trace.Answered && e.Request == sent.Request }
	if i := slices.IndexFunc(log, answers); i >= 0 {
		return log[i]
	}
	return trace.Event{}
}

// resultUnknown reports whether a fault has kept the result of a request from its caller, or that of a step from the
// service. No service can then tell its caller the truth.
func resultUnknown(log trace.Log, sent trace.Event) bool {
	own, answer := log.By(sent.Request), answerTo(log, sent)
	during := log.After(sent.Index).Before(answer.Index)
	answeredWhileHeld := own.Of(trace.Held).Any() && !during.By(sent.Request).Of(trace.Resumed).Any()
	return answer.Kind == 0 || answeredWhileHeld ||
		during.Where(func(e trace.Event) bool { return e.Kind.Traits().HidesResult }).Any() ||
		own.With(provider.InProgress, provider.Challenged).Any() ||
		own.Where(func(e trace.Event) bool { return e.ReplyLost || e.Reply.Call.ServerError }).Any()
}

// Refusals returns the Sent event of each request whose caller was told that it had failed, and would now ask again.
// There is at most one for each of the user's two requests. A caller does not ask again if it has hung up or walked
// away from 3-D Secure, or if its request is repeatable and might count twice. The closing request is an exception to
// the latter, because no fault strikes it. A job runs again while interrupted work is unfinished, whatever its exit
// status was.
func (p *Profile) Refusals(run trace.Run) (refused trace.Log) {
	if run.Log.With(provider.Challenged).Any() {
		return nil
	}
	unfinished := p.Job && !p.Repeatable && run.Log.Interrupted() && len(p.matches(run)) == 0
	for c := range 2 {
		attempts := run.Log.Of(trace.Sent).Where(func(e trace.Event) bool { return e.Command == c })
		unanswered := attempts.Where(func(sent trace.Event) bool {
			answer := answerTo(run.Log, sent)
			return answer.Kind != 0 && (!answer.Done || unfinished) && (!p.Repeatable || sent.Closing) &&
				!attempts.After(answer.Index).Any() && !run.Log.By(sent.Request).Of(trace.HungUp).Any()
		})
		// The caller of a killed request has no reason to retry if another caller was told meanwhile that the work is done.
		killed := run.Log.Of(trace.Killed).Last()
		told := attempts.Where(func(sent trace.Event) bool {
			answer := answerTo(run.Log, sent)
			return answer.Done && answer.Index < killed.Index
		})
		if unanswered.Any() && (!told.Any() || unanswered.Last().Index > killed.Index) {
			refused = append(refused, unanswered.Last())
		}
	}
	return refused
}

// wronglyRefused reports whether a caller is still refused, although no serial run with this outcome refuses it. No
// serial run has as many attempts as a burst, so the service may rightly limit those.
func (p *Profile) wronglyRefused(run trace.Run) bool {
	if run.Log.Of(trace.Burst).Any() && p.examine(run).stuckLock().Name == "" {
		return false
	}
	matches := p.matches(run)
	return slices.ContainsFunc(p.Refusals(run), func(sent trace.Event) bool {
		c := sent.Command
		return !slices.ContainsFunc(matches, func(s Serial) bool {
			return s.Done[c] < s.Sent[c] || !p.Repeatable && s.Sent[c] > 0 && p.refusesRepetition(c)
		})
	})
}

// refusesRepetition reports whether a serial run does a request once, and refuses it the second time.
func (p *Profile) refusesRepetition(c int) bool {
	return slices.ContainsFunc(p.Serial, func(s Serial) bool {
		return s.Sent[c] == 2 && s.Sent[1-c] == 0 && s.Done[c] == 1
	})
}
