package page

import (
	"fmt"
	"slices"
	"strings"

	"lockcost/plots/text"
	"lockcost/results"
	"lockcost/results/analysis"
	"lockcost/results/units"
)

// alarms reports harm that the answers do not expect.
func (r review) alarms() (all []string) {
	if found := text.Anomalies(r.Anomalies); found != "" {
		all = append(all, text.Bold("Without any fault: "+found+"."))
	}
	if h := r.HotKey; h != nil && h.GaveUpRatio > analysis.MaxErrorRatio {
		all = append(all, text.Bold(fmt.Sprintf("Without any fault, %s of the orders on a busy account do not get its lock.",
			units.Percent(h.GaveUpRatio))))
	}
	for _, c := range r.Compared() {
		if c.Path == r.Recommended && slices.ContainsFunc(c.Risks, harmed) {
			all = append(all, text.Bold("Do not rely on the recommendation: under our own traffic, "+
				r.victims()+" were "+r.twice()+" all the same."))
		}
	}
	return all
}

func harmed(risk analysis.Risk) bool { return risk.Harmful > 0 }

// harmedIn reports whether the service's own traffic suffered in a fault, which a scripted trial
// can miss.
func harmedIn(c *analysis.Candidate, class results.FaultClass) bool {
	return slices.ContainsFunc(c.Risks, func(risk analysis.Risk) bool { return risk.Class == class && harmed(risk) })
}

// service restates what the user has said about the service, and adds what its lock client was seen to do.
func (r review) service() string {
	s := r.Service
	lock, _, _ := strings.Cut(s.Path, ":")
	if s.ClientConfig != "" {
		lock += " (" + s.ClientConfig + ")"
	}
	if has := additions(*r.today, analysis.Candidate{Waits: true}); has != nil {
		lock += " and has " + text.List(has, "and")
	}
	work := "at a payment provider"
	if s.DatabaseOnly {
		work = "of work that only writes to the database"
	}
	slow := ""
	if s.SlowRatio > 0 {
		slow = fmt.Sprintf(" (%s take %s)", share(s.SlowRatio), setting(s.SlowHoldNS))
	}
	retries := "none is retried"
	if s.Retries > 0 {
		retries = fmt.Sprintf("an unfinished order is retried every %s, up to %s",
			setting(s.RetryDelayNS), units.Count(s.Retries, "time"))
	}
	stated := fmt.Sprintf("Our service locks each order with %s. Redis has %s %s away; the database is %s away. "+
		"It takes %s orders a second, each with %s %s%s. %s are requested twice, %s apart, and %s.",
		lock, units.Count(s.Replicas, "replica"), setting(s.ReplicaRTTNS), setting(s.LedgerRTTNS),
		units.Rate(s.RatePerS), setting(s.HoldNS), work, slow, share(s.DuplicateRatio), setting(s.DuplicateGapNS), retries)
	return strings.Join(append([]string{stated}, text.Clients(r.Environment)...), " ")
}

// answer is one of the four questions of a review, with its answer in a sentence.
type answer struct{ Question, Text string }

func (r review) answers() []answer {
	return []answer{
		{"Can we lose a lock?", r.canLose()},
		{fmt.Sprintf("How many %s a year are %s?", r.victims(), r.twice()), r.howMany()},
		{"What do we change?", r.whatToChange()},
		{"What does it cost?", r.whatItCosts()},
	}
}

// classes returns the fault classes that can happen to the service.
func (r review) classes() []results.FaultClass {
	return slices.DeleteFunc(text.SafetyClasses([]analysis.Safety{r.today.Safety}), func(c results.FaultClass) bool {
		return r.Service.DatabaseOnly && c == results.ClassReplyLost
	})
}

func (r review) canLose() string {
	lost := slices.DeleteFunc(slices.Clone(results.FaultClasses), func(class results.FaultClass) bool {
		return !r.today.Safety.Cells[class].LostLock && !harmedIn(r.today, class)
	})
	if len(lost) == 0 {
		return fmt.Sprintf("Redis lost none in the faults that were tested; %s were %s in %d of all %d.",
			r.victims(), r.twice(), len(r.today.Safety.With(r.Service.Harms()[0])), len(r.classes()))
	}
	return "Yes, in " + nouns(lost, "or") + "."
}

func (r review) howMany() string {
	var harmful, others []string
	slow := 0.0
	for _, risk := range r.today.Risks {
		slow += risk.PerYear * risk.Slow()
		switch name := events[risk.Class].one; {
		case risk.PerYear == 0:
		case risk.Trials == 0:
			others = append(others, "no trial of a "+name+" was conclusive")
		case risk.Harmful == 0:
			others = append(others, fmt.Sprintf("a %s caused none in %s, which does not mean never",
				name, units.Count(risk.Trials, "trial")))
		default:
			harmful = append(harmful, times(risk.PerYear, risk.Class))
		}
	}
	switch {
	case harmful != nil:
		count := "About " + amount(r.Yearly.Mean)
		if spread := between(r.Yearly.Low, r.Yearly.High); spread != amount(r.Yearly.Mean) {
			count += " (the trials range from " + spread + ")"
		}
		count += " with " + text.List(harmful, "and") + " a year"
		if 2*slow > r.Yearly.Mean {
			count += ", mostly in slow payments that are retried"
		}
		return strings.Join(append([]string{count}, others...), "; ") + "."
	case others == nil:
		return "None from failovers, since we assume that there are none."
	case !slices.ContainsFunc(r.today.Risks, func(risk analysis.Risk) bool { return risk.Trials == 0 || harmed(risk) }):
		n := min(r.today.Risks[0].Trials, r.today.Risks[1].Trials)
		return fmt.Sprintf("None in %s each of a crash and a planned failover, which shows only that under %s of these "+
			"events cause any at the trials' %s orders a second.",
			units.Count(n, "trial"), chance(analysis.MaxChance(n)), units.Rate(r.TrialRatePerS))
	}
	return "Unknown: " + strings.Join(others, "; ") + "."
}

func (r review) whatToChange() string {
	if r.Recommended == "" {
		return "These measurements support no change: none of those that were tried passed every fault."
	}
	best, change := r.today, "Nothing"
	if r.after != nil {
		best, change = r.after, "Keep the lock, and add "+r.changeTo(r.after)
	}
	result := fmt.Sprintf("%s: in %d kinds of fault, no order was %s", change, len(r.classes()), r.twice())
	if forgets := best.Safety.With(results.PaidNotRecorded); forgets != nil {
		result += ", but " + nouns(forgets, "or") + " can still turn a paid order back to unpaid"
	}
	return result + "."
}

func (r review) whatItCosts() string {
	p99 := func(c *analysis.Candidate) string {
		return latency(c.Latency[results.SpanJob].Percentiles[results.P99])
	}
	rate := ""
	if r.CostRatePerS != r.Service.RatePerS {
		rate = fmt.Sprintf(" (measured at %s orders a second)", units.Rate(r.CostRatePerS))
	}
	if r.after == nil {
		return fmt.Sprintf("There is no change to measure; an order takes %s at P99 today%s.", p99(r.today), rate)
	}
	work := "No extra round trip or commit"
	trips, commits := r.after.RoundTrips()-r.today.RoundTrips(), r.after.Commits()-r.today.Commits()
	if trips != 0 || commits != 0 {
		work = fmt.Sprintf("Round trips %+d, commits %+d", trips, commits)
	}
	return fmt.Sprintf("%s: an order takes %s at P99 today%s, and the change adds %s.",
		work, p99(r.today), rate, r.difference(r.after, results.SpanJob, results.P99))
}

// difference formats what a candidate adds to today's percentile in a typical round.
func (r review) difference(c *analysis.Candidate, span results.SpanName, at results.Percentile) string {
	cost := c.Latency[span].Cost[at]
	low, high, ok := cost.Interval()
	switch {
	case cost.Rounds == 0 || c.Latency[span].Problem != "" || r.today.Latency[span].Problem != "":
		return "an unknown time"
	case !ok:
		return milliseconds(cost.DiffNS, "%+") + " ms, which may be noise"
	case cost.Resolved():
		return milliseconds(cost.DiffNS, "%+") + " ± " + milliseconds(*cost.MarginNS, "%") + " ms"
	}
	return "nothing measurable (noise: " + milliseconds(max(-low, high), "%") + " ms)"
}

// milliseconds formats a difference with two significant digits. verb is "%" or "%+".
func milliseconds(ns int64, verb string) string {
	if ms := float64(ns) / 1e6; ms <= -10 || ms >= 10 {
		return fmt.Sprintf(verb+".0f", ms)
	}
	return fmt.Sprintf(verb+".2g", float64(ns)/1e6)
}
