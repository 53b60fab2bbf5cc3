package verdict

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"lockcost/bench/check/internal/provider"
	"lockcost/bench/check/internal/trace"
	"lockcost/bench/check/report"
)

// Serial is the outcome of requests that were sent one after the other, without a fault.
type Serial struct {
	Sent, Done        [2]int // how often each of the two requests was sent, and how often it was done
	State             string
	Money             provider.Money
	Payments, Refunds int // how many calls have moved that money
}

// SerialOf returns the outcome of a run.
func SerialOf(run trace.Run) Serial {
	s := Serial{
		State: run.State, Money: run.Log.Money(),
		Payments: len(run.Log.Where(trace.Event.Paid)), Refunds: len(run.Log.Where(trace.Event.Refunded)),
	}
	for _, sent := range run.Log.Of(trace.Sent) {
		s.Sent[sent.Command]++
		if run.Log.By(sent.Request).Of(trace.Answered).Last().Done {
			s.Done[sent.Command]++
		}
	}
	return s
}

// MovedMoney reports whether the requests have paid, refunded, held or released anything.
func (s Serial) MovedMoney() bool { return s.Payments+s.Refunds > 0 || s.Money != provider.Money{} }

// Verdict is the conclusion from one run of a schedule.
type Verdict struct {
	Result report.Verdict
	Harm   string // names the harm, if Result is Failed
	Reason string // describes the harm, or says why the run is inconclusive
	// Causes is not empty if the run has failed, and then begins with the cause that names the finding.
	Causes []report.Cause
	Remedy Remedy // if the run has failed
	// LeftUndone reports that the harm is interrupted work, which the service might finish much later.
	LeftUndone bool
	// Bugs are the mistakes in the lock code that a run without harm has shown.
	Bugs []report.Cause
}

// The kinds of harm. The name of a finding contains its harm, so that accepting one does not accept another.
const (
	chargedTwice  = "charged-twice"
	refundedTwice = "refunded-twice"
	wrongAmount   = "wrong-amount"
	holdLeftOpen  = "hold-left-open"
	notRefunded   = "not-refunded"
	doneTwice     = "done-twice" // followed by a checksum of the state
	bothSucceeded = "both-succeeded"
	failedButDone = "failed-but-done"
	notRecorded   = "not-recorded"
	notPaid       = "not-paid"
	notDone       = "not-done"
	stuck         = "stuck"
	wrongState    = "wrong-state" // followed by a checksum of the state
)

// harms begins with the worst: too much has happened, then the records are wrong, and last a caller is only refused.
var harms = []string{
	chargedTwice, refundedTwice, wrongAmount, doneTwice, bothSucceeded, notPaid, notRefunded, notRecorded, wrongState,
	notDone, holdLeftOpen, failedButDone, stuck,
}

var harmName = regexp.MustCompile("^(" + strings.Join(harms, "|") + ")(-[0-9a-f]{4})?$")

// CompareHarms returns a positive number if harm a is worse than b, a negative one if b is worse, and otherwise 0.
func CompareHarms(a, b string) int {
	rank := func(harm string) int { return slices.Index(harms, harmName.ReplaceAllString(harm, "$1")) }
	return rank(b) - rank(a)
}

// IsHarm reports whether name is that of a harm, with or without a checksum.
func IsHarm(name string) bool { return harmName.MatchString(name) }

// excess reports whether a harm is one that no waiting can undo.
func excess(harm string) bool {
	return harm == chargedTwice || harm == refundedTwice || harm == bothSucceeded || strings.HasPrefix(harm, doneTwice)
}

// Judge returns the verdict on a run. Harm counts even if the schedule did not happen as planned.
func (p *Profile) Judge(run trace.Run) Verdict {
	e := p.examine(run)
	harm, reason := p.harm(run)
	problem := run.Log.Problem()
	switch {
	case problem != "" && !excess(harm):
		return Inconclusive(problem + "; see --stub")
	case p.Problem != "" && harm == "":
		return Inconclusive(p.Problem)
	case run.Unfinished && harm != chargedTwice:
		return Inconclusive(run.Doubt)
	case e.mayMend(harm) != "":
		return Inconclusive(e.mayMend(harm))
	case harm != "":
		causes := e.causes(harm)
		return Verdict{
			Result: report.Failed, Harm: harm, Reason: reason, Causes: causes, Remedy: e.remedy(harm, causes),
			LeftUndone: !p.final(harm) && run.Log.Interrupted() && !e.acceptedSecondWrite(),
		}
	case run.Doubt != "":
		return Inconclusive(run.Doubt)
	case p.leftUnpaid(run) && run.State != p.Initial:
		return Inconclusive("nothing was paid, and the state is " + Show(run.State) + ". If that means unpaid, put the " +
			"name of this fault in --accept")
	}
	bugs := e.bugs()
	if p.answeredTwice(run) {
		bugs = append(bugs, answeredTwice)
	}
	if bugs != nil {
		return Verdict{Result: report.Warning, Bugs: bugs}
	}
	return Verdict{Result: report.OK}
}

// Inconclusive returns the verdict on a run that proves nothing.
func Inconclusive(reason string) Verdict {
	return Verdict{Result: report.Inconclusive, Reason: reason}
}

// JudgeSerial returns the verdict on a serial run that the user expects to end in a certain state.
func JudgeSerial(run trace.Run, expected string) Verdict {
	if run.State == expected {
		return Verdict{Result: report.OK}
	}
	reason := fmt.Sprintf("the state is %s, but %s is expected", Show(run.State), Show(expected))
	if line, got, want := FirstDifference(run.State, expected); line > 0 {
		reason = fmt.Sprintf("line %d of the state is %s, but %s is expected", line, Show(got), Show(want))
	}
	return Verdict{
		Result: report.Failed, Harm: wrongState + checksum(run.State), Reason: reason,
		Causes: []report.Cause{wrongSerially}, Remedy: Remedy{wrongSerially.Name, wrongSerially.Text},
	}
}

// SetRecovery is the advice for a service that may finish interrupted work later.
const SetRecovery = "Set --recovery to the longest time after which interrupted work can go on, as when a queue " +
	"hands out a stalled job again or a claim in the database expires. If that never happens, set it to 1s"

// mayMend returns why a harm could be gone if lockcost had waited longer, or "" if it is final.
func (e evidence) mayMend(harm string) string {
	switch {
	case harm == stuck && e.Log.Of(trace.Burst).Any() && !e.refusedForGood():
		return "every request of a burst was refused. If they have met a rate limit, raise that limit in --start"
	case harm == "" || e.final(harm) || e.RecoveryKnown || e.Log.Of(trace.LockedOut).Any():
		return ""
	case (e.Log.Interrupted() || harm == stuck) && e.wronglyRefused(e.Run) && !e.refusedForGood():
		return "a retry was still refused when lockcost stopped waiting. " + SetRecovery
	case e.Asynchronous && (e.Log.Interrupted() || e.lacksWrites(e.Run, e.answers(e.Run).done)):
		return "the work was still unfinished. " + SetRecovery
	}
	return ""
}

// refusedForGood reports whether the last refusal has a reason that no caller can outwait. That is a key which does not
// expire in time, a reply that the provider repeats for an idempotency key, or a canceled intent.
func (e evidence) refusedForGood() bool {
	for _, sent := range e.Refusals(e.Run) {
		if e.afterCancellation().By(sent.Request).To(trace.Provider).Any() {
			return true
		}
		attempt := e.Log.By(sent.Request)
		repeated := attempt.With(provider.ReplayedDecline, provider.ReplayedError, provider.Mismatch, provider.Refused)
		if repeated.Any() || e.Log.Of(trace.KeptAlive).Any() || slices.ContainsFunc(e.Claims(e.Run), func(c Claim) bool {
			return (c.TTL == 0 || c.TTL >= MaxLease) && Names(attempt, c.Key)
		}) {
			return true
		}
	}
	return false
}

// lacksWrites reports whether a run has committed fewer writes than it takes to do each request some number of times.
// A write that a repetition makes too, such as that of an audit row, may be missing.
func (p *Profile) lacksWrites(run trace.Run, times [2]int) bool {
	missing := map[string]int{}
	for c, n := range times {
		for _, s := range p.Steps[c] {
			if s.Event.Modified() && s.Event.Step.Server != trace.Provider && !p.OnLock(s) && !p.Repeated[s.Shape] {
				missing[s.Shape] += n
			}
		}
	}
	for _, w := range run.Log.Committed() {
		missing[w.Shape]--
	}
	return slices.ContainsFunc(slices.Collect(maps.Values(missing)), func(n int) bool { return n > 0 })
}

// Progress says how far the outcome of a run is from that of a serial run.
type Progress int

// The stages of progress.
const (
	Complete   Progress = iota // the state, the money and the answers are those of a serial run
	Incomplete                 // they are not, but a retry or some time could change that
	Harmed                     // no retry and no time can undo what has happened
)

// Progress compares the outcome of a run with those of the serial runs.
func (p *Profile) Progress(run trace.Run) Progress {
	switch harm, _ := p.harm(run); {
	case harm == "":
		return Complete
	case p.final(harm):
		return Harmed
	}
	return Incomplete
}

// final reports whether no retry and no time can undo a harm.
func (p *Profile) final(harm string) bool {
	return excess(harm) || harm == failedButDone && p.Repeatable
}

// candidates returns the serial runs that the run may be equivalent to, judging by its requests alone. A request that
// was done or retried must take part in them, and any other may.
func (p *Profile) candidates(run trace.Run) (candidates []Serial) {
	least, most := p.answers(run).done, SerialOf(run).Sent
	limited := run.Log.Of(trace.Burst).Any() && least != [2]int{} // the burst may have used up the other's attempts
	for _, sent := range run.Log.Of(trace.Sent) {
		if sent.Retry && !p.Repeatable && !limited {
			least[sent.Command] = 1
		}
	}
	for _, s := range p.Serial {
		// What a repetition does is not a standard to compare with, unless it is meant to count.
		repetition := !p.Repeatable && (s.Sent == [2]int{2, 0} || s.Sent == [2]int{0, 2})
		if !repetition && least[0] <= s.Sent[0] && s.Sent[0] <= most[0] && least[1] <= s.Sent[1] && s.Sent[1] <= most[1] {
			candidates = append(candidates, s)
		}
	}
	return candidates
}

// matches returns the candidates that have the outcome of a run, and have done each request that it has answered as
// done.
func (p *Profile) matches(run trace.Run) []Serial {
	money, done := p.withoutLateCaptures(run).Log.Money(), p.answers(run).done
	return slices.DeleteFunc(p.candidates(run), func(s Serial) bool {
		return s.State != run.State || s.Money != money || s.Done[0] < done[0] || s.Done[1] < done[1]
	})
}

// harm returns the name and a description of what is wrong with the outcome of a run, or "" if nothing is.
func (p *Profile) harm(run trace.Run) (name, reason string) {
	candidates, matches, answers := p.candidates(run), p.matches(run), p.answers(run)
	actual, untouched := SerialOf(p.withoutLateCaptures(run)), run.State == p.Initial
	same := func(s Serial) bool { return s.State == actual.State && s.Money == actual.Money }
	twice := [2]int{2 * answers.done[0], 2 * answers.done[1]}
	grantedTwice := p.answeredTwice(run) && p.wroteTwice(run) && !p.lacksWrites(run, twice)
	if len(matches) > 0 && !grantedTwice {
		switch {
		case p.Repeatable && !slices.ContainsFunc(matches, answers.admit):
			return failedButDone, toldFailed
		case p.wronglyRefused(run) || run.Log.Of(trace.LockedOut).Any():
			return stuck, "a request keeps being refused, although a serial run accepts it"
		case !slices.ContainsFunc(matches, answers.admit):
			return failedButDone, toldFailed
		}
		return "", ""
	}
	switch name, reason = moneyHarm(actual, candidates, untouched); {
	case name != "":
		return name, reason
	case p.leftUnpaid(run):
		return "", "" // the service may rightly answer and record anything but a payment, and wait for the customer
	case slices.ContainsFunc(candidates, same):
		return bothSucceeded, "both requests succeeded, although a serial run refuses one of them"
	case untouched && answers.done != [2]int{}:
		return notDone, "acknowledged, but never done"
	case untouched:
		return stuck, "never done, although the caller retried"
	case p.wroteTwice(run):
		return doneTwice + checksum(run.State), difference(run.State, candidates)
	}
	if told := slices.DeleteFunc(slices.Clone(candidates), func(s Serial) bool {
		return !answers.admit(s) || s.Done[0] < answers.done[0] || s.Done[1] < answers.done[1]
	}); len(told) > 0 {
		candidates = told
	}
	return wrongState + checksum(run.State), difference(run.State, candidates)
}

// leftUnpaid reports whether the customer has walked away from 3-D Secure, or has had an answer before the card was
// declined, and so has tried no other.
func (p *Profile) leftUnpaid(run trace.Run) bool {
	return run.Log.With(provider.Challenged).Any() ||
		p.Asynchronous && run.Log.With(provider.Declined).Any() && run.Log.Money() == provider.Money{}
}

const toldFailed = "the caller was told that its request had failed, but it has taken effect"

// answeredTwice reports whether a request has succeeded twice in a plain race, although its serial repetition is
// refused, as with a token for one use. After a fault, a second success may be the right answer to a retry. So is
// a second "paid" for one payment, and a success after a limit on repetitions has ended, unless it writes again.
func (p *Profile) answeredTwice(run trace.Run) bool {
	held := p.tenures(run)
	limitEnded := run.Log.Where(func(e trace.Event) bool {
		lock := slices.ContainsFunc(held, func(t tenure) bool { return t.key == e.Key && t.lock.Released })
		return e.Kind == trace.Slow || e.Removes() && !lock
	}).Any()
	if p.Repeatable || run.Log.Interrupted() || run.Log.Where(trace.Event.Paid).Any() || limitEnded && !p.wroteTwice(run) {
		return false
	}
	run.Log = run.Log.Where(func(e trace.Event) bool { return !e.Closing })
	actual := SerialOf(run)
	alone := actual.Done[0] == 0 || actual.Done[1] == 0 // the other request may have made room for a repetition
	return alone && (p.refusesRepetition(0) && actual.Done[0] > 1 || p.refusesRepetition(1) && actual.Done[1] > 1)
}

// wroteTwice reports whether repetitions of one request have made all its writes, and one of them again that a serial
// repetition omits. Before that, a repeated write may only be the record of another attempt.
func (p *Profile) wroteTwice(run trace.Run) bool {
	if sent := SerialOf(run).Sent; p.Repeatable || sent[0] > 0 && sent[1] > 0 ||
		p.lacksWrites(run, [2]int{min(sent[0], 1), min(sent[1], 1)}) {
		return false
	}
	for shape, n := range countShapes(p.Writes(run)) {
		if serial := p.Count(shape); !p.Repeated[shape] && serial > 0 && n > serial {
			return true
		}
	}
	return false
}

// Writes returns the steps of a run that have changed data in Redis or in the database for good, apart from locks.
func (p *Profile) Writes(run trace.Run) trace.Log {
	e := p.examine(run)
	return run.Log.Committed().Where(func(w trace.Event) bool { return !e.onLock(w.Step) })
}

// ChangesData reports whether a request has made a step that may have changed something other than a lock.
func (p *Profile) ChangesData(run trace.Run) bool {
	held := p.tenures(run)
	return run.Log.Steps().Where(func(e trace.Event) bool {
		onLock := slices.ContainsFunc(held, func(t tenure) bool { return t.lock.Released && t.key.Name == e.Step.Key })
		return e.Step.Server != trace.Provider && e.Changed() && !onLock || e.MovedMoney()
	}).Any()
}

// Arrived reports whether a request has got far enough to meet another. One that a rate limit has refused, or that
// has sent no step at all, proves nothing about the lock.
func (p *Profile) Arrived(run trace.Run, request int) bool {
	e := p.examine(run)
	steps := slices.DeleteFunc(run.Log.Steps().By(request), func(s trace.Event) bool { return s.Owner == trace.Queue })
	if steps.Where(func(s trace.Event) bool { return e.onLock(s.Step) || s.Wrote() && !p.Repeated[s.Shape] }).Any() {
		return true
	}
	last := steps.Last().Step.Key
	// A rate limiter may read its counter again at the end, for the headers of the answer.
	if first := slices.IndexFunc(steps, func(s trace.Event) bool { return s.Step.Key == last }); first >= 0 &&
		steps[first:].To(trace.Database).Any() {
		return true
	}
	return steps.Any() && !p.counts(run.Log, last)
}
