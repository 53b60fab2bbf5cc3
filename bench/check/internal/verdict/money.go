package verdict

import (
	"cmp"
	"fmt"
	"slices"

	"lockcost/bench/check/internal/provider"
	"lockcost/bench/check/internal/trace"
)

// This file compares the money that a run has moved with what serial runs move.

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

// withoutLateCaptures leaves the captures out of a run if the serial runs have only authorized their payments. A job
// then captures those at a time of its own, which may fall into a long schedule. A second hold is still a harm.
func (p *Profile) withoutLateCaptures(run trace.Run) trace.Run {
	if !slices.ContainsFunc(p.Serial, func(s Serial) bool { return s.Payments > 0 || s.Money.Held < 0 }) {
		run.Log = run.Log.Where(func(e trace.Event) bool { return e.Reply.Call.Outcome != provider.Captured })
	}
	return run
}
