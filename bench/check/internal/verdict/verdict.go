package verdict

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"lockcost/bench/check/internal/provider"
	"lockcost/bench/check/internal/trace"
	"lockcost/results"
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

// Verdict is the conclusion from one run of a schedule.
type Verdict struct {
	Result results.CheckVerdict
	Harm   string // names the harm, if Result is CheckFailed
	Reason string // describes the harm, or says why the run is inconclusive
	// Causes is not empty if the run has failed, and then begins with the cause that names the finding.
	Causes []results.Cause
	// Bugs are the mistakes in the lock code that a run without harm has shown.
	Bugs []results.Cause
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
	notRecorded   = "not-recorded"
	notPaid       = "not-paid"
	notDone       = "not-done"
	stuck         = "stuck"
	wrongState    = "wrong-state" // followed by a checksum of the state
)

var harmName = regexp.MustCompile("^(" + strings.Join([]string{
	chargedTwice, refundedTwice, wrongAmount, holdLeftOpen, notRefunded, doneTwice, bothSucceeded, notRecorded, notPaid,
	notDone, stuck, wrongState,
}, "|") + ")(-[0-9a-f]{4})?$")

// IsHarm reports whether name is that of a harm, with or without a checksum.
func IsHarm(name string) bool { return harmName.MatchString(name) }

// excess reports whether a harm is one that no waiting can undo.
func excess(harm string) bool {
	return harm == chargedTwice || harm == refundedTwice || harm == bothSucceeded || strings.HasPrefix(harm, doneTwice)
}

// Judge returns the verdict on a run. Harm counts even if the schedule did not happen as planned.
func (p *Profile) Judge(run trace.Run) Verdict {
	e := evidence{Profile: p, Run: run, held: p.tenures(run)}
	harm, reason := p.harm(run)
	problem := run.Log.Where(func(e trace.Event) bool { return e.Reply.Call.Problem != "" }).Last().Reply.Call.Problem
	switch {
	case problem != "" && !excess(harm) || p.CallProblem != "" && harm == "":
		return Verdict{Result: results.CheckInconclusive, Reason: cmp.Or(problem, p.CallProblem) + "; see --stub"}
	case run.Unfinished && harm != chargedTwice:
		return Verdict{Result: results.CheckInconclusive, Reason: run.Doubt}
	case harm != "" && !excess(harm) && p.Asynchronous && !p.RecoveryKnown && run.Log.Interrupted():
		return Verdict{Result: results.CheckInconclusive, Reason: "the work was still unfinished. " + SetRecovery}
	case harm != "":
		return Verdict{Result: results.CheckFailed, Harm: harm, Reason: reason, Causes: e.causes(harm)}
	case run.Doubt != "":
		return Verdict{Result: results.CheckInconclusive, Reason: run.Doubt}
	case run.Log.With(provider.Challenged).Any() && SerialOf(run).Done != [2]int{} && run.State != p.Initial:
		return Verdict{Result: results.CheckInconclusive, Reason: "the request has succeeded without a payment, and the " +
			"state is " + show(run.State) + ". If that means unpaid, accept 3d-secure"}
	}
	if bugs := e.bugs(); bugs != nil {
		return Verdict{Result: results.CheckWarning, Bugs: bugs}
	}
	return Verdict{Result: results.CheckOK}
}

// SetRecovery is the advice for a service that works in the background.
const SetRecovery = "Set --recovery to the longest time after which the service resumes interrupted work by itself, " +
	"as a queue does with a stalled job"

// Incomplete reports whether the outcome of a run is wrong in a way that a retry or some time could still mend.
func (p *Profile) Incomplete(run trace.Run) bool {
	harm, _ := p.harm(run)
	return harm != "" && !excess(harm)
}

// candidates returns the serial runs that the run may be equivalent to, judging by its requests alone. A request that
// was done or retried must take part in them, and any other may. It also returns how often each request must be done.
func (p *Profile) candidates(run trace.Run) (candidates []Serial, done [2]int) {
	actual := SerialOf(run)
	least, most, done := actual.Done, actual.Sent, actual.Done
	if !p.Repeatable {
		for _, sent := range run.Log.Of(trace.Sent) {
			c := sent.Command
			most[c], done[c], least[c] = 1, min(done[c], 1), min(least[c], 1)
			if sent.Retry {
				least[c] = 1
			}
		}
	}
	for _, s := range p.Serial {
		if least[0] <= s.Sent[0] && s.Sent[0] <= most[0] && least[1] <= s.Sent[1] && s.Sent[1] <= most[1] {
			candidates = append(candidates, s)
		}
	}
	return candidates, done
}

// harm returns the name and a description of what is wrong with the outcome of a run, or "" if nothing is.
func (p *Profile) harm(run trace.Run) (name, reason string) {
	candidates, done := p.candidates(run)
	actual, untouched := SerialOf(run), run.State == p.Initial
	some := func(match func(Serial) bool) bool { return slices.ContainsFunc(candidates, match) }
	same := func(s Serial) bool { return s.State == actual.State && s.Money == actual.Money }
	equivalent := func(s Serial) bool { return same(s) && s.Done[0] >= done[0] && s.Done[1] >= done[1] }
	name, reason = moneyHarm(actual, candidates, untouched)
	switch {
	case some(equivalent) && !p.grantedTwice(run):
		return "", ""
	case name != "":
		return name, reason
	case run.Log.With(provider.Challenged).Any():
		return "", "" // the service may rightly answer and record anything but a payment, and wait for the customer
	case some(same):
		return bothSucceeded, "both requests succeeded, although a serial run refuses one of them"
	case untouched && done != [2]int{}:
		return notDone, "acknowledged, but never done"
	case untouched:
		return stuck, "never done, although the caller retried"
	case p.wroteTwice(run):
		return doneTwice + checksum(run.State), difference(run.State, candidates)
	}
	return wrongState + checksum(run.State), difference(run.State, candidates)
}

// moneyHarm returns what is wrong with the money that has moved, or "" if only the state or the answers can be wrong.
// untouched says whether the state is still that of a new thing.
func moneyHarm(actual Serial, candidates []Serial, untouched bool) (name, reason string) {
	// recorded is what the state says has moved.
	var recorded provider.Money
	for _, s := range candidates {
		if s.State == actual.State && s.Money == actual.Money {
			return "", ""
		}
		if s.State == actual.State && s.Money != (provider.Money{}) {
			recorded = s.Money
		}
	}
	if name, reason = excessMoney(actual, candidates); name != "" {
		return name, reason
	}
	switch paid := actual.Money.Paid; {
	case paid != recorded.Paid && cmp.Compare(paid, 0) == cmp.Compare(recorded.Paid, 0):
		return wrongAmountPaid(actual.Money, recorded)
	case !untouched:
		return misrecorded(actual, candidates, recorded)
	case paid > 0 && paid != recorded.Paid:
		return notRecorded, "paid, but not recorded"
	case paid < 0 && paid != recorded.Paid:
		return notRecorded, "refunded, but not recorded"
	case actual.Money.Held > 0:
		return holdLeftOpen, openHold
	}
	return "", ""
}

const openHold = "a hold on the card is neither captured nor released"

// excessMoney returns the harm of a run in which more payments or refunds have moved more money than in any candidate.
func excessMoney(actual Serial, candidates []Serial) (name, reason string) {
	paid := actual.Money.Paid
	morePayments, moreRefunds := actual.Payments > 1, actual.Refunds > 1
	for _, s := range candidates {
		morePayments = morePayments && actual.Payments > s.Payments && paid > s.Money.Paid
		moreRefunds = moreRefunds && actual.Refunds > s.Refunds && paid < s.Money.Paid
	}
	switch {
	case morePayments:
		return chargedTwice, "charged " + times(actual.Payments)
	case moreRefunds:
		return refundedTwice, "refunded " + times(actual.Refunds)
	}
	return "", ""
}

// misrecorded returns the harm of a run whose state has changed, and says that other money has moved than really has.
func misrecorded(actual Serial, candidates []Serial, recorded provider.Money) (name, reason string) {
	const unpaid = "recorded, but not paid"
	switch paid, held := actual.Money.Paid, actual.Money.Held; {
	case paid == 0 && recorded.Paid < 0:
		return notRefunded, "recorded, but never refunded"
	case paid <= 0 && recorded.Paid > 0 || held <= 0 && recorded.Held > 0:
		return notPaid, unpaid
	case held > 0 && !slices.ContainsFunc(candidates, func(s Serial) bool { return held <= s.Money.Held }):
		return holdLeftOpen, openHold
	case !slices.ContainsFunc(candidates, func(s Serial) bool { return s.State == actual.State }):
		return "", ""
	case paid < 0:
		return notPaid, unpaid // the browser has paid before the request, which has refunded it
	case held > recorded.Held:
		return holdLeftOpen, openHold
	}
	return wrongAmountPaid(actual.Money, recorded)
}

func wrongAmountPaid(actual, recorded provider.Money) (name, reason string) {
	return wrongAmount, fmt.Sprintf("the customer has paid %d, but %d after a serial run", actual.Paid, recorded.Paid)
}

func times(n int) string {
	if n == 2 {
		return "twice"
	}
	return fmt.Sprintf("%d times", n)
}

// checksum tells wrong states apart, because only the user knows which of them is worse.
func checksum(state string) string {
	return fmt.Sprintf("-%04x", uint16(crc32.ChecksumIEEE([]byte(state))))
}

// grantedTwice reports whether a request has succeeded twice in a plain race, although its serial repetition is
// refused, as with a token for one use. After a fault, a second success may be the right answer to a retry. So is
// a second "paid" for one payment.
func (p *Profile) grantedTwice(run trace.Run) bool {
	done := SerialOf(run).Done
	if run.Log.Interrupted() || run.Log.Of(trace.Lost, trace.Expired, trace.LeaseEnded).Any() ||
		run.Log.Where(trace.Event.Paid).Any() {
		return false
	}
	return slices.ContainsFunc(p.Serial, func(s Serial) bool {
		return s.Sent[0] == 2 && s.Done[0] == 1 && done[0] > 1 || s.Sent[1] == 2 && s.Done[1] == 1 && done[1] > 1
	})
}

// wroteTwice reports whether repetitions of one request have made a write for good that a serial repetition omits.
func (p *Profile) wroteTwice(run trace.Run) bool {
	if sent := SerialOf(run).Sent; p.Repeatable || sent[0] > 0 && sent[1] > 0 {
		return false
	}
	writes := p.Writes(run)
	return writes.Where(func(e trace.Event) bool {
		return !p.Repeated[e.Shape] && len(writes.Like(e.Shape)) > max(1, p.Count(e.Shape))
	}).Any()
}

// Writes returns the steps of a run that have changed data in Redis or in the database for good, apart from locks.
func (p *Profile) Writes(run trace.Run) trace.Log {
	steps := run.Log.Steps()
	return steps.Where(func(e trace.Event) bool {
		switch {
		case e.Step.Server == trace.Provider || p.onLock(e.Step, run.ID):
			return false
		case e.Step.Server == trace.Redis || !e.Reply.InTransaction:
			return e.Durable() && (e.Step.Server == trace.Redis || e.Wrote())
		}
		ends := steps.By(e.Request).After(e.Index).Where(func(e trace.Event) bool { return e.Step.Kind >= trace.Rollback })
		return e.Wrote() && ends.Any() && ends[0].Durable()
	})
}

// difference describes how a state differs from those of serial runs. Of a long state it shows one line.
func difference(state string, candidates []Serial) string {
	var wanted []string
	for _, s := range candidates {
		if line, got, want := FirstDifference(state, s.State); line > 0 && max(len(state), len(s.State)) > stateWidth {
			return fmt.Sprintf("line %d of the state is %s, but %s after a serial run", line, show(got), show(want))
		}
		if want := show(s.State); !slices.Contains(wanted, want) {
			wanted = append(wanted, want)
		}
	}
	return fmt.Sprintf("the state is %s, but %s after a serial run", show(state), strings.Join(wanted, " or "))
}

const stateWidth = 200

// FirstDifference returns the first line in which two states differ. Its number is 0 if both have only one line.
func FirstDifference(a, b string) (number int, lineA, lineB string) {
	if !strings.Contains(a+b, "\n") {
		return 0, a, b
	}
	for number = 1; ; number++ {
		lineA, a, _ = strings.Cut(a, "\n")
		lineB, b, _ = strings.Cut(b, "\n")
		if lineA != lineB || a+b == "" {
			return number, lineA, lineB
		}
	}
}

func show(state string) string {
	if _, err := strconv.ParseFloat(state, 64); err == nil {
		return state
	}
	if state == "" {
		return "empty"
	}
	return "'" + shorten(trace.Printable(strings.NewReplacer("\t", " ", "\n", "; ").Replace(state)), stateWidth) + "'"
}

// Arrived reports whether a request has got far enough to meet another. One that a rate limit has refused, or that
// has sent no step at all, proves nothing about the lock.
func (p *Profile) Arrived(run trace.Run, request int) bool {
	steps := run.Log.Steps().By(request)
	if steps.Where(func(e trace.Event) bool { return p.onLock(e.Step, run.ID) || e.Wrote() }).Any() {
		return true
	}
	counters := tenures(run.Log, func(k trace.Key) bool { return k.Name == steps.Last().Step.Key })
	return steps.Any() && !slices.ContainsFunc(counters, func(t tenure) bool {
		return t.lease > 0 && slices.Contains([]string{"incrby", "hincrby", "zadd"}, t.event)
	})
}
