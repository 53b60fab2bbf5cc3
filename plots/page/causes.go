package page

import (
	"cmp"
	"fmt"
	"math"
	"strings"
	"time"

	"lockcost/plots/text"
	"lockcost/results/assessment"
)

// causes names each cause as a row of a table, and as a noun.
var causes = map[assessment.Cause]struct{ row, noun, plural string }{
	assessment.CauseKill: {"A deploy or a fault kills all instances", "killing all instances", "killed instances"},
	assessment.CauseReset: {
		"All connections to the provider are lost", "losing all connections to the provider", "lost connections",
	},
	assessment.CausePlannedFailover: {"Redis has a planned failover", "a planned failover of Redis", "planned failovers"},
	assessment.CauseCrash:           {"Redis crashes", "a crash of Redis", "crashes of Redis"},
	assessment.CauseLedgerFailover: {
		"The database fails over", "a failover of the database", "failovers of the database",
	},
	assessment.CauseShortLease: {"", "", "payments that outlast the TTL"},
	assessment.CauseReplyLost:  {"", "", "lost replies"},
}

func (r review) causeName(cause assessment.Cause) string {
	s := r.Service
	switch {
	case cause == assessment.CauseCrash:
		return fmt.Sprintf("%s with %s %s behind", causes[cause].row, r.replicas(),
			r.assumed(setting(s.ReplicationLagNS), "replication-lag"))
	case cause == assessment.CausePlannedFailover && r.otherClientsMayStay():
		return causes[cause].row + ", with a client like go-redis"
	case cause == assessment.CauseLedgerFailover && s.LedgerLagNS > 0:
		return causes[cause].row + " with its replica " + setting(s.LedgerLagNS) + " behind"
	case cause == assessment.CauseShortLease:
		return "Payments of " + r.longestHold() + " outlast the TTL"
	case cause == assessment.CauseReplyLost && s.LostRepliesPerMillion == 0:
		return "If one provider reply in a million is lost"
	case cause == assessment.CauseReplyLost:
		return fmt.Sprintf("The provider's reply is lost for %g in a million payments", s.LostRepliesPerMillion)
	}
	return causes[cause].row
}

// otherClientsMayStay reports whether the service's own client, which the trials have not run, may stay with an old
// primary for longer than lockcost's. Behind one address, its connections are reset.
func (r review) otherClientsMayStay() bool { return r.library() == "" && !r.Service.Endpoint }

// harm formats the numbers of orders that a cause harms.
func (r review) harm(risk assessment.Risk) string {
	if risk.Unknown {
		return "inconclusive"
	}
	if r.lacksLag(risk) {
		return "depends on its replica's lag"
	}
	return r.counts(risk.Twice.Sum(), risk.Unrecorded.Sum(), "")
}

// orders is like harm for a known risk, but adds the word "orders" to each number, for use in a sentence.
func (r review) orders(risk assessment.Risk) string {
	return r.counts(risk.Twice.Sum(), risk.Unrecorded.Sum(), " orders")
}

// counts formats the numbers of orders that are charged twice and that are not recorded, each followed by unit. It
// omits the second number if that is at most 5 % of the first.
func (r review) counts(twice, unrecorded float64, unit string) string {
	var parts []string
	if twice > 0 {
		parts = append(parts, amount(twice)+unit+" "+r.twice())
	}
	if unrecorded > twice/20 {
		lost := " paid but not recorded"
		if r.Service.DatabaseOnly {
			lost = " not recorded"
		}
		parts = append(parts, amount(unrecorded)+unit+lost)
	}
	if parts == nil {
		return "none"
	}
	return strings.Join(parts, " and ")
}

// formulas returns the section that shows how the number of harmed orders is computed for each cause.
func (r review) formulas() text.Section {
	s := text.Section{
		Title: "Where the estimates come from",
		Lead: []string{"An order is harmed if it starts within a certain window before the event. Each count is " +
			"therefore the rate of orders times the length of that window, summed over our normal, slow and duplicated " +
			"orders. The time of a payment includes five round trips to the database. In lockcost's tests with a plain " +
			"lock, these formulas agree with real trials within a factor of two."},
		Rows: [][]string{{"cause", "why", "orders a second × window"}},
		Notes: []string{"The other faults under “What each fault can do” can do the same harm. They are not counted " +
			"here, because the count depends on how long they last."},
	}
	for _, risk := range r.Today.Risks {
		sums := text.JoinNonEmpty("; ", sum(risk.Twice, r.twice()), sum(risk.Unrecorded, "not recorded"))
		if sums == "" || risk.Unknown {
			sums = r.harm(risk)
		}
		s.Rows = append(s.Rows, []string{r.causeName(risk.Cause), r.reason(risk), sums})
	}
	if t := r.Times; t.Crashes > 0 && t.PlannedFailovers > 0 {
		s.Notes = append(s.Notes, r.outages())
	}
	return s
}

// sum formats terms as: 999 × 40 ms + 1 × 9 s ≈ 49 charged twice.
func sum(terms assessment.Terms, harm string) string {
	var parts []string
	for _, term := range terms {
		window := withDigits(term.WindowNS, 4)
		if time.Duration(term.WindowNS) == assessment.Day {
			window = "86,400 s"
		}
		parts = append(parts, significant(term.RatePerS, 4)+" × "+window)
	}
	if parts == nil {
		return ""
	}
	return strings.Join(parts, " + ") + " ≈ " + amount(terms.Sum()) + " " + harm
}

// reason explains how a cause harms orders, and what determines the time window in its formula.
func (r review) reason(risk assessment.Risk) string {
	t := r.Times
	if risk.Cause == assessment.CausePlannedFailover && t.PlannedFailovers == 0 ||
		risk.Cause == assessment.CauseCrash && t.Crashes == 0 {
		return "The window depends on how long the failover takes, and the trials that time it were inconclusive."
	}
	switch risk.Cause {
	case assessment.CauseKill:
		return "Every payment in progress goes through, but is not recorded. Its lock remains until the TTL ends, and " +
			"only a retry after that can finish the order or pay again. Killing fewer instances does their share of this harm."
	case assessment.CauseReset:
		return "Every payment in progress goes through, but seems to have failed, and the next retry repeats it. " +
			"A database that is unreachable when the payments end has the same effect."
	case assessment.CausePlannedFailover:
		return r.plannedFailover()
	case assessment.CauseCrash:
		const lost = "Locks that have not reached the replica are lost, unless the client waits for replication. "
		if t.CrashOutageOpen {
			return lost + "In the trials, no lock was granted again after the crash."
		}
		return lost + "That matters only if an order is requested again after the outage of " + rounded(t.CrashOutageNS) +
			", while its payment is still in progress."
	case assessment.CauseLedgerFailover:
		return "Records that have not reached an asynchronous replica are lost. Their callers were told of a success, and " +
			"do not retry. Orders that fail during the outage are not counted."
	case assessment.CauseShortLease:
		return "If a lock is not renewed, it expires during a slow payment, and a request that arrives then pays again."
	}
	return "The payment goes through, but seems to have failed, and the next retry repeats it. This is rarer if the " +
		"provider's library repeats the call with the same idempotency key."
}

// plannedFailover says for how long a client locks on the old primary.
func (r review) plannedFailover() string {
	t, client, others := r.Times, cmp.Or(r.library(), "go-redis"), ""
	if r.otherClientsMayStay() {
		others = " A client that stays with the old primary until that is demoted can take locks there until then."
	}
	if t.OldPrimaryNS == 0 {
		return "In the trials, the old primary granted " + client + " no lock after the promotion." + others
	}
	least := ""
	if t.SplitNS > 0 {
		least = fmt.Sprintf(", and is at least the %s that we measured for immediate duplicates", rounded(t.SplitNS))
	}
	return fmt.Sprintf("After the promotion, %s took locks on the old primary for %s worth of our traffic. Within that, "+
		"an order's window runs until the last request that arrives during its payment%s.%s",
		client, rounded(t.OldPrimaryNS), least, others)
}

// outages describes what failovers do to orders that never get a lock. No safeguard changes that.
func (r review) outages() string {
	t := r.Times
	planned := "In a planned failover, no lock was granted for " + rounded(t.PlannedOutageNS) + "."
	if t.PlannedOutageNS == 0 {
		planned = "No outage was seen in a planned failover."
	}
	if t.CrashOutageOpen {
		return "After a crash, no lock was granted until the trial ended. " + planned
	}
	failed := r.Service.RatePerS * math.Max(0, (time.Duration(t.CrashOutageNS)-r.lastRequest()).Seconds())
	effect := "and our retries last longer than that"
	if failed > 0 {
		effect = fmt.Sprintf("so about %s orders run out of retries, with or without the change", amount(failed))
	}
	return fmt.Sprintf("After a crash, no lock was granted for %s, %s. %s", rounded(t.CrashOutageNS), effect, planned)
}

// remainder returns the section that compares how much harm remains with each design.
func (r review) remainder() text.Section {
	if r.Unlocked == nil {
		return text.Section{}
	}
	s := text.Section{Title: "The harm that remains, with and without the lock", Rows: [][]string{r.header("cause")}}
	for _, today := range r.Today.Risks {
		row := []string{r.causeName(today.Cause)}
		for _, d := range r.Designs() {
			risk := risk(r.afterChange(d), today.Cause)
			cell := r.harm(risk)
			if risk.Cause.Continuous() && risk.Orders() > 0 {
				cell += " a day"
			}
			row = append(row, cell)
		}
		s.Rows = append(s.Rows, row)
	}
	if !r.Service.DatabaseOnly {
		s.Lead = []string{"These numbers assume that instances restart at once, and that a lost reply fails the call at " +
			"once. If the call waits for a timeout instead, the lock stays held, and our retries must outlast that too."}
	}
	if advice, _ := r.retryAdvice(); advice != "" && r.Changed != nil {
		s.Lead = append(s.Lead, "After the change, we "+advice+". The other columns have today's retries.")
	}
	if !r.lockIsOptional() {
		switch {
		case r.Service.Keys > 0:
			s.Notes = []string{"Keep the lock: these safeguards protect an order, but not the balance of an account."}
		case r.Fails(r.Unlocked):
			s.Notes = []string{"Keep the lock: without it, the safeguards did not prove safe in every fault."}
		default:
			s.Notes = []string{"Keep the lock: without it, the safeguards are not tested, since a trial was inconclusive."}
		}
		return s
	}
	target := "from reaching the provider"
	if r.Service.DatabaseOnly {
		target = "from doing the work a second time"
	}
	if assessment.Outlasting(r.Service, r.Today) > 0 {
		target += ", unless it has expired"
	}
	s.Notes = []string{fmt.Sprintf("With these safeguards, the lock is no longer needed for safety. "+
		"About %s requests a second arrive while their order is being paid, and the lock still keeps those %s.",
		amount(assessment.Overlapping(r.Service)), target)}
	if risk(r.Unlocked, assessment.CauseKill).Orders() > 0 {
		s.Notes = append(s.Notes,
			"Without the lock, an order stays unrecorded only if its retries end before its payment does.")
	}
	return s
}

// header returns the header of a table with a column for each design.
func (r review) header(first string) []string {
	names := map[*assessment.Design]string{
		&r.Today: "today", r.Changed: "after the change", r.Unlocked: "without the lock",
	}
	row := []string{first}
	for _, d := range r.Designs() {
		row = append(row, names[d])
	}
	return row
}

// rounded formats a measured time with two significant digits.
func rounded(ns int64) string { return withDigits(ns, 2) }

func withDigits(ns int64, digits int) string {
	if ns >= int64(time.Second) {
		return significant(time.Duration(ns).Seconds(), digits) + " s"
	}
	return significant(float64(ns)/1e6, digits) + " ms"
}
