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

// statements has the SQL of the guards that a review can recommend.
var statements = map[string]string{
	"conditional": `BEGIN;
UPDATE orders SET paid = 1 WHERE id = ? AND paid = 0;
-- No row changed? The order is done already: ROLLBACK.
INSERT INTO charges (order_id, …) VALUES (?, …);
COMMIT;`,
	"unique": `ALTER TABLE charges ADD UNIQUE (order_id);
-- A duplicate key on INSERT? The order is done already: ROLLBACK.`,
}

const header = `POST /payments
Idempotency-Key: <UUID of the order>`

// change shows the code to add.
func (r review) change() text.Section {
	s := text.Section{Title: "The change"}
	if r.after == nil {
		return s
	}
	if r.after.ProviderKey && !r.today.ProviderKey {
		s.Code = header
		s.Notes = []string{
			"Every request for an order must carry the same key, made before the order reaches the database. After a " +
				"failover the database forgets a key that only it has stored, and issues an AUTO_INCREMENT id again.",
			"The provider answers a repeated key with the first result, or with 409 while that payment runs: retry later.",
			"Providers forget a key, typically after 24 hours. Retry every unfinished order before then, and " +
				"reconcile with the provider after a database failover.",
		}
	}
	if r.after.Guard != r.today.Guard {
		s.Code = text.JoinNonEmpty("\n\n", s.Code, statements[r.after.Guard])
	}
	if r.after.Guard == "conditional" && r.today.Guard != "conditional" {
		s.Notes = append(s.Notes,
			"The UPDATE relies on a single writable database, and on an order never going back to unpaid.")
	}
	return s
}

const noHarm = "no harm"

// cell describes a cell of the safety matrix for the service's kind of effect.
func (r review) cell(c analysis.SafetyCell) string {
	if r.Service.DatabaseOnly {
		c.Harms = slices.DeleteFunc(slices.Clone(c.Harms), func(e results.Event) bool { return e == results.ChargedTwice })
		if len(c.Harms) == 0 {
			c.Harms = nil
		} else if c.Harms[0] == results.PaidNotRecorded {
			return "commit lost"
		}
	}
	if c.Twice() {
		return text.Bold(text.SafetyCell(c))
	}
	return strings.Replace(text.SafetyCell(c), "no grants", "no harm, but no locks meanwhile", 1)
}

func (r review) matrix() text.Section {
	s := text.Section{
		Title: "What each fault can do",
		Lead: []string{"Each fault was injected into real servers at the worst moment, while two clients asked for the " +
			"same orders. A cell shows what can happen, not how often."},
		Rows: [][]string{[]string{"fault", "today", "after the change"}[:1+len(r.Compared())]},
	}
	if !r.Service.DatabaseOnly {
		s.Notes = []string{"Charged: by the payment provider, according to its log. Recorded: in our database."}
	}
	for _, class := range r.classes() {
		row := []string{faults[class].row}
		for _, c := range r.Compared() {
			cell := r.cell(c.Safety.Cells[class])
			if harmedIn(c, class) && !c.Safety.Cells[class].Twice() {
				cell = text.Bold(r.twice())
			}
			row = append(row, cell)
			if u := c.Safety.Cells[class].Unattributed; u != nil {
				s.Notes = append(s.Notes, fmt.Sprintf("%s (%s): %s", row[0], s.Rows[0][len(row)-1], text.Unattributed(*u)))
			}
		}
		s.Rows = append(s.Rows, row)
	}
	return s
}

func (r review) yearly() text.Section {
	s := text.Section{
		Title: "How often it happens today",
		Lead: []string{fmt.Sprintf("Our own traffic ran through each kind of event, at %s orders a second, and the counts "+
			"are scaled to our rate. The ranges go from the mildest trial to the worst. The events a year and the traffic "+
			"at the top of this page are our assumptions.", units.Rate(r.TrialRatePerS))},
		Rows: [][]string{
			{"event", "trials with harm", r.victims() + " " + r.twice() + " in each", "× events a year", "= a year"},
		},
	}
	for _, risk := range r.today.Risks {
		each, year := between(risk.Twice.Low, risk.Twice.High), analysis.Yearly(risk)
		total := between(year.Low, year.High)
		switch name := events[risk.Class]; {
		case risk.Trials == 0:
			each, total = "not measured", "unknown"
		case risk.Harmful == 0:
			each, total = "none seen", "none seen"
			s.Notes = append(s.Notes, fmt.Sprintf("None in %s is not never: with 95 %% confidence, it shows only that "+
				"under %s of %s do harm at the trials' rate.",
				units.Count(risk.Trials, "trial"), chance(analysis.MaxChance(risk.Trials)), name.many))
		}
		s.Rows = append(s.Rows, []string{
			events[risk.Class].one, fmt.Sprintf("%d of %d", risk.Harmful, risk.Trials), each,
			fmt.Sprintf("%g", risk.PerYear), total,
		})
	}
	s.Notes = append(s.Notes, "The figure leaves out every other fault in the table above, such as "+
		"pauses longer than the TTL and clients that die, and any replication lag beyond the replica's RTT.")
	return s
}

// arithmetic shows how the counts of the trials were scaled.
func (r review) arithmetic() text.Section {
	s := text.Section{
		Lead: []string{"The trials had a larger share of the rare kinds of orders, so each kind is scaled by itself:"},
		Rows: [][]string{
			{"event, kind of order", "mean count in a trial", "× our orders/s", "÷ the trial's orders/s", "= for each event"},
		},
	}
	for _, risk := range r.today.Risks {
		for _, stratum := range risk.Strata {
			if stratum.Counted == 0 {
				continue
			}
			kind := map[bool]string{false: "normal", true: "slow"}[stratum.Slow]
			if stratum.Duplicated {
				kind += " and requested twice"
			}
			s.Rows = append(s.Rows, []string{
				events[risk.Class].one + ", " + kind, amount(stratum.Counted), amount(stratum.ServiceRatePerS),
				amount(stratum.TrialRatePerS), amount(stratum.Scaled()),
			})
		}
	}
	if len(s.Rows) == 1 {
		return text.Section{}
	}
	return s
}

func (r review) cost() text.Section {
	compared := r.Compared()
	s := text.Section{
		Title: "What it costs",
		Lead: []string{"Without faults or slow orders, and with a database that syncs each commit. " +
			"A percentile includes every stall of the machine. What a change adds is from a typical round of measurements, " +
			"with its 95 % confidence interval."},
		Rows: [][]string{[]string{"", "today", "after the change", "the change adds"}[:2*len(compared)]},
	}
	add := func(name string, value func(*analysis.Candidate) string, difference func() string) {
		row := []string{name, value(r.today)}
		if r.after != nil {
			row = append(row, value(r.after), difference())
		}
		s.Rows = append(s.Rows, row)
	}
	for _, span := range results.Metrics {
		for _, at := range []results.Percentile{results.P50, results.P99} {
			add(metrics[span]+", "+at.Title(),
				func(c *analysis.Candidate) string { return latency(c.Latency[span].Percentiles[at]) },
				func() string { return r.difference(r.after, span, at) })
		}
		for _, c := range compared {
			if problem := c.Latency[span].Problem; problem != "" {
				s.Notes = append(s.Notes, fmt.Sprintf("%s, %s: %s.", metrics[span], r.name(c), problem))
			}
		}
	}
	for i, risk := range r.today.Risks {
		event, none := events[risk.Class].one, func() string { return "" }
		add("Time without locks in a "+event, func(c *analysis.Candidate) string { return outage(c.Risks[i]) }, none)
		add("Orders that fail in a "+event, func(c *analysis.Candidate) string { return failed(c.Risks[i]) }, none)
	}
	if r.Headroom != nil {
		s.Notes = append(s.Notes, fmt.Sprintf("Headroom on the measuring machine, not on our servers: the highest "+
			"rate at which an order takes under %s at P99 was %s.",
			setting(r.Headroom.SLO.LimitNS), text.Limit(*r.Headroom)))
	}
	return s
}

// metrics names the latencies.
var metrics = map[results.SpanName]string{results.SpanAcquire: "Acquiring the lock", results.SpanJob: "The whole order"}

func (r review) name(c *analysis.Candidate) string {
	if c == r.today {
		return "today"
	}
	return "after the change"
}

func outage(risk analysis.Risk) string {
	switch {
	case risk.Trials == 0:
		return "not measured"
	case risk.OutageOpen:
		return "more than " + units.Duration(risk.OutageNS)
	}
	return units.Duration(risk.OutageNS)
}

func failed(risk analysis.Risk) string {
	switch {
	case risk.Trials == 0:
		return "not measured"
	case risk.OutageOpen:
		return "all, until locks are granted again"
	}
	return between(risk.Failed.Low, risk.Failed.High)
}

// candidates lists the changes that were tried.
func (r review) candidates() text.Section {
	s := text.Section{
		Title: "The changes that were tried",
		Lead: []string{"The recommended one has the fewest round trips and commits among those that passed every fault, " +
			"and completed every order that was retried."},
		Rows: [][]string{{"add", "result", "extra round trips, commits", "adds to an order at P50"}},
	}
	for i := range r.Candidates[1:] {
		c := &r.Candidates[i+1]
		s.Rows = append(s.Rows, []string{
			r.changeTo(c), r.verdict(c),
			fmt.Sprintf("%d, %d", c.RoundTrips()-r.today.RoundTrips(), c.Commits()-r.today.Commits()),
			r.difference(c, results.SpanJob, results.P50),
		})
	}
	return s
}

func (r review) verdict(c *analysis.Candidate) string {
	for _, harm := range r.Service.Harms() {
		if classes := c.Safety.With(harm); classes != nil {
			return harm.Title() + " after " + faults[classes[0]].noun
		}
	}
	switch untested := c.Safety.Untested(); {
	case c.Path == r.Recommended:
		return text.Bold("recommended")
	case c.Safety.Prevents(r.Service.Harms()...):
		return "passed too"
	case untested != nil:
		return "no conclusive trial of " + nouns(untested, "or")
	case c.Safety.Incomplete > 0:
		return "retries did not complete every order"
	}
	return "did harm in an inconclusive trial"
}

func (r review) method() text.Section {
	e, s := r.Environment, r.Service
	wait := "gives up"
	if s.AcquireTimeoutNS > 0 {
		wait = "waits up to " + setting(s.AcquireTimeoutNS)
	}
	section := text.Section{Title: "How it was measured", Notes: []string{
		fmt.Sprintf("On %s, by lockcost, on one machine with %s: %s. RTTs were injected; that to Redis was %s.",
			r.StartedAt.Format("2006-01-02"), units.Count(e.CPUs, "CPU"),
			strings.Join(results.Versions(e.Servers), ", "), setting(s.ClientRTTNS)),
		fmt.Sprintf("If a lock is held, a client %s. It reads the order, pays if that is unpaid, records the charge and "+
			"releases the lock. The TTL is %s, unless the library's file sets another.", wait, setting(s.TTLNS)),
		fmt.Sprintf("In a crash the primary is killed, and what it had in flight to its replicas is lost. Sentinel reacts "+
			"after %s (down-after). A planned failover is SENTINEL FAILOVER. A repeated request goes to "+
			"the other of two clients, and does not cancel the first.",
			setting(s.DownAfterNS)),
		"The table of faults comes from trials with their own timing, such as a short TTL and no waiting for a lock.",
		"Orders start on a schedule, whether or not earlier ones have finished, so a stall shows in full. " +
			"The changes take turns in random order, and see the same machine.",
	}}
	if s.Endpoint {
		section.Notes = append(section.Notes, "The clients knew only one address. When Sentinel announced a new primary, "+
			"that address reset its open connections and led new ones there. A managed service may do otherwise.")
	}
	for _, note := range s.ClientConfigNotes {
		section.Notes = append(section.Notes, s.ClientConfig+": "+note)
	}
	if len(r.Arguments) > 0 {
		section.Code = "lockcost review " + strings.Join(r.Arguments, " ")
	}
	return section
}
