package page

import (
	"fmt"
	"slices"
	"strings"

	"lockcost/plots/text"
	"lockcost/results/assessment"
	"lockcost/results/safety"
)

// worst names the causes that harm the most orders. Its numbers come from formulas, and are quoted without the rest
// of the page, so it calls them estimates and names the inputs that decide them.
func (r review) worst() string {
	short, lost := risk(&r.Today, assessment.CauseShortLease), risk(&r.Today, assessment.CauseReplyLost)
	switch {
	case short.Orders() > 0 && lost.PerYear > 0 && lost.Orders() > short.Orders():
		return fmt.Sprintf("Lost replies of the provider do the most harm: every day, they leave an estimated %s, "+
			"if %g in a million are lost.", r.orders(lost), r.Service.LostRepliesPerMillion)
	case short.Orders() > 0:
		return fmt.Sprintf("Payments that outlast the lock do the most harm: every day, they leave an estimated %s, if %s.",
			r.orders(short), r.outlastingPayments())
	}
	var events, inputs []string
	for _, risk := range assessment.Worst(r.Today.Risks) {
		events = append(events, causes[risk.Cause].noun+" (an estimated "+r.orders(risk)+")")
		for _, input := range r.decisiveInputs(risk) {
			if !slices.Contains(inputs, input) {
				inputs = append(inputs, input)
			}
		}
	}
	subject := "The worst single events are "
	switch len(events) {
	case 0:
		if slices.ContainsFunc(r.Today.Risks, func(risk assessment.Risk) bool { return risk.Unknown }) {
			return "That is unknown."
		}
		if slices.ContainsFunc(r.Today.Risks, r.lacksLag) {
			return "By our estimate, none of the events that we could count harms an order with our traffic."
		}
		return "By our estimate, none of the events below harms an order with our traffic."
	case 1:
		subject = "The worst single event is "
	}
	return subject + text.List(events, "and") + ". This assumes that " + text.List(inputs, "and") + "."
}

// unknownRisks names the causes whose harm could not be estimated, or returns "".
func (r review) unknownRisks() string {
	var unknown []string
	for _, risk := range r.Today.Risks {
		if risk.Unknown {
			unknown = append(unknown, causes[risk.Cause].plural)
		}
	}
	lag := ""
	if slices.ContainsFunc(r.Today.Risks, r.lacksLag) {
		lag = "A failover of the database is not counted, since we have not given its replica's lag."
	}
	if unknown == nil {
		return lag
	}
	return text.JoinNonEmpty(" ",
		"The trials were inconclusive for "+text.List(unknown, "and")+", which may do more harm.", lag)
}

// decisiveInputs returns, as clauses, the inputs without which an event would do less than half of its harm. If there
// are none, the harm comes from the ordinary payments.
func (r review) decisiveInputs(event assessment.Risk) (clauses []string) {
	s := r.Service
	lag := "the replica is " + r.assumed(setting(s.ReplicationLagNS), "replication-lag") + " behind"
	ledgerLag := "the database's replica is " + setting(s.LedgerLagNS) + " behind"
	duplicates := r.assumed(share(s.DuplicateRatio), "duplicates") + " of the orders are requested twice"
	for _, input := range []struct {
		clause string
		remove func(*safety.Application)
	}{
		{lag, func(s *safety.Application) { s.ReplicationLagNS = 0 }},
		{ledgerLag, func(s *safety.Application) { s.LedgerLagNS = 0 }},
		{r.slowPayments(), func(s *safety.Application) { s.SlowRatio = 0 }},
		{duplicates, func(s *safety.Application) { s.DuplicateRatio = 0 }},
	} {
		without, design := s, r.Today
		input.remove(&without)
		design.Risks = assessment.RisksOf(without, design, r.Times)
		if 2*risk(&design, event.Cause).Orders() < event.Orders() {
			clauses = append(clauses, input.clause)
		}
	}
	if clauses == nil {
		return []string{r.ordinaryPayments()}
	}
	return clauses
}

func (r review) ordinaryPayments() string {
	return "a payment takes " + r.assumed(setting(r.Service.HoldNS), "hold")
}

func (r review) slowPayments() string {
	return r.assumed(share(r.Service.SlowRatio), "slow-payments") + " of the payments take " + r.longestHold()
}

// outlastingPayments returns, as a clause, the input that makes payments outlast the lock.
func (r review) outlastingPayments() string {
	ordinary := r.Service
	ordinary.SlowRatio = 0
	if assessment.Outlasting(ordinary, r.Today) > 0 {
		return r.ordinaryPayments()
	}
	return r.slowPayments()
}

func (r review) longestHold() string {
	flag := "hold"
	if r.Service.SlowRatio > 0 {
		flag = "slow-hold"
	}
	return r.assumed(setting(int64(r.Service.LongestHold())), flag)
}

// yearly returns a sentence about the expected harm in a year, summed over the causes whose frequency is known. It
// returns "" if the user has given no frequency, or if there is no harm.
func (r review) yearly() string {
	var twice, unrecorded float64
	var top assessment.Risk
	var frequencies []string
	given, partial := false, false
	for _, risk := range r.Today.Risks {
		if risk.PerYear == 0 || risk.Unknown {
			partial = partial || risk.Orders() > 0 || risk.Unknown || r.lacksLag(risk)
			continue
		}
		if risk.Orders() > 0 {
			frequencies = append(frequencies, r.frequency(risk))
		}
		given = given || risk.Cause != assessment.CauseShortLease
		twice, unrecorded = twice+risk.PerYear*risk.Twice.Sum(), unrecorded+risk.PerYear*risk.Unrecorded.Sum()
		if risk.PerYear*risk.Orders() > top.PerYear*top.Orders() {
			top = risk
		}
	}
	if !given || twice+unrecorded == 0 {
		return ""
	}
	clauses := []string{
		"With " + text.List(frequencies, "and"),
		"we estimate a yearly total of " + r.counts(twice, unrecorded, " orders"),
	}
	if len(frequencies) > 1 && 3*top.PerYear*top.Orders() > 2*(twice+unrecorded) {
		clauses = append(clauses, "mostly from "+causes[top.Cause].plural)
	}
	if partial {
		clauses = append(clauses, "not counting the other causes")
	}
	return strings.Join(clauses, ", ") + "."
}

// frequency says how often the user expects a cause: "planned failovers 4 times a year".
func (r review) frequency(risk assessment.Risk) string {
	name := causes[risk.Cause].plural
	switch {
	case risk.Cause == assessment.CauseReplyLost:
		return fmt.Sprintf("%s for %g in a million payments", name, r.Service.LostRepliesPerMillion)
	case risk.Cause.Continuous():
		return name + " every day"
	case risk.PerYear == 1:
		return name + " once a year"
	}
	return fmt.Sprintf("%s %g times a year", name, risk.PerYear)
}
