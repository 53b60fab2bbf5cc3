package page

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"

	"lockcost/plots/latencytext"
	"lockcost/plots/text"
	"lockcost/results"
	"lockcost/results/assessment"
	"lockcost/results/latency/analysis"
	"lockcost/results/safety"
	"lockcost/results/units"
)

// sweep returns the review's sweep, with the page's names for the paths, and with the service's payments.
func (r review) sweep() latencytext.Sweep {
	record := *r.Sweep
	record.Capacity = slices.Clone(record.Capacity)
	plan := record.Plan
	s := latencytext.Sweep{Record: &record, Library: r.library() != "", Names: r.remedyNames()}
	timeout := time.Duration(plan.WaitTimeoutNS)
	s.Names["setnx-wait"] = fmt.Sprintf("SETNX + WAIT %d %d", plan.WaitReplicas, timeout.Milliseconds())
	if r.Service.DatabaseOnly {
		s.Work = "job"
	}
	for i := range record.Capacity {
		c := &record.Capacity[i]
		if c.Name == "conditional" && r.storesIntent() && c.CommitsPerS > 0 {
			c.Commits, c.CommitsPerS = c.Commits+1, c.CommitsPerS+plan.Sweep.Peak()
		}
		analysis.ProvisionLedger(c, plan, r.meanPayment())
	}
	record.Plan.HoldNS = int64(r.meanPayment())
	return s
}

// meanPayment returns how long a payment takes on average. The slow ones count if the user has described them.
func (r review) meanPayment() time.Duration {
	s := r.Service
	if !r.given("slow-payments") && !r.given("slow-hold") {
		return time.Duration(s.HoldNS)
	}
	return time.Duration((1-s.SlowRatio)*float64(s.HoldNS) + s.SlowRatio*float64(s.SlowHoldNS)).Round(time.Millisecond)
}

// library returns the name of the service's lock library, or "".
func (r review) library() string {
	if len(r.Environment.Clients) == 0 {
		return ""
	}
	name, _, _ := strings.Cut(r.Service.Path, ":")
	return name
}

// capacity returns the sweep's answers, whose first table also says what each remedy prevents.
func (r review) capacity() []text.Section {
	s := r.sweep()
	answers := s.Answers()
	for i, row := range answers[0].Rows {
		cell := "stops " + harms[r.Service.Harms()[0]]
		if i > 0 {
			cell = r.prevents(latencytext.BaseName(s.Capacity[i-1]))
		}
		answers[0].Rows[i] = slices.Insert(row, 1, cell)
	}
	return answers
}

var harms = map[safety.Event]string{safety.ChargedTwice: "a second charge", safety.RecordedTwice: "a duplicate row"}

// recommendation says what the trials support.
func (r review) recommendation() string {
	best := r.safest()
	change := fmt.Sprintf("So that no order is %s, we should keep our lock and add %s", r.twice(), r.changeTo(best))
	switch {
	case r.Service.NoProviderKeys:
		return "Without idempotency keys at the payment provider, no remedy stops every second charge."
	case r.Fails(best):
		return "The safeguards that were tested did not prove safe in every fault, so this review recommends none."
	case !r.Passes(best) && best == r.Changed:
		return "The likely remedy is to add " + r.changeTo(best) + ", but some of its trials were inconclusive."
	case !r.Passes(best):
		return "Some trials of our safeguards were inconclusive, so this review recommends nothing yet."
	case r.storesIntent():
		return change + ". That takes a second call to the provider, which no number includes."
	case best == r.Changed:
		return change + "."
	}
	return "We need no further remedy: no order was " + r.twice() + " in the faults that were tested."
}

// capacityConditions says for what and where the capacity was measured.
func (r review) capacityConditions() string {
	plan, mark := r.Sweep.Plan, r.assumed
	if r.SweepGiven {
		mark = func(value, _ string) string { return value }
	}
	pools, each := "no given pool size", ""
	if plan.Instances > 1 {
		each = " each"
	}
	if plan.SharedConnection {
		pools = "one shared connection to Redis" + each
	} else if plan.Pool > 0 {
		pools = units.Count(plan.Pool, "connection") + " to Redis" + each
	}
	where := "our own servers"
	if !plan.External() {
		where = "a test machine, " + r.injected(plan.Networks[0], mark)
	}
	waits := ""
	if slices.ContainsFunc(r.Environment.Clients, func(c results.Client) bool { return c.Waits != nil && *c.Waits }) {
		waits = " Our " + r.library() + " already sends WAIT, so expect at least WAIT's cost and needs with any remedy."
	}
	future := ""
	if peak := plan.Sweep.Peak(); peak > r.Service.RatePerS {
		future = " and plan for " + units.Rate(peak)
	}
	return fmt.Sprintf("We take %s orders a second%s, on %s with %s. A %s takes %s on average, and our SLO is %s. "+
		"lockcost measured its own client, not %s, on %s.",
		r.assumed(units.Rate(r.Service.RatePerS), "rate"), future,
		mark(units.Count(max(plan.Instances, 1), "instance"), "instances"), mark(pools, "pool"),
		cmp.Or(r.sweep().Work, "payment"), r.assumed(units.Lease(int64(r.meanPayment())), "hold"),
		mark(r.sweep().SLOs(), "slo"), cmp.Or(r.library(), "ours"), where) + waits
}

// replicas names the replicas of the service's Redis.
func (r review) replicas() string {
	return "its " + english.PluralWord(r.Service.Replicas, "replica", "")
}

// injected describes the simulated network, as a phrase that begins with "with".
func (r review) injected(n results.Network, mark func(value, flag string) string) string {
	peers := map[results.Hop]string{
		results.ClientRTT: "Redis", results.ReplicaRTT: r.replicas(),
		results.LedgerRTT: cmp.Or(r.Environment.Ledger(), "the database"),
	}
	var parts []string
	for _, hop := range []results.Hop{results.ClientRTT, results.ReplicaRTT, results.LedgerRTT} {
		distance := "on the same host"
		if rtt := n.RTT(hop); rtt > 0 {
			distance = setting(int64(rtt)) + " away"
		}
		parts = append(parts, peers[hop]+" "+mark(distance, string(hop)))
	}
	return "with " + text.List(parts, "and")
}

// footnote ends the first sheet.
func (r review) footnote() string {
	return "† marks a default that we have not confirmed. The test ran on " + r.Sweep.StartedAt.Format(time.DateOnly) + "."
}

// needs returns the formulas and the caveats of the first sheet.
func (r review) needs() text.Section {
	s := r.sweep()
	section := s.Formulas()
	section.Notes = slices.Concat(section.Notes, s.Caveats(), []string{fmt.Sprintf(
		"WAIT waits up to %s until the lock has reached %s. What a remedy stops was tested with %s.",
		setting(s.Plan.WaitTimeoutNS), units.Count(s.Plan.WaitReplicas, "replica"), nouns(r.screened(), "and"))})
	return section
}

// screened returns the faults with which every remedy was tested, as far as they can happen to the service.
func (r review) screened() []safety.FaultClass {
	return slices.DeleteFunc(slices.Clone(assessment.ScreenedFaults), func(c safety.FaultClass) bool {
		return r.Service.DatabaseOnly && c == safety.ClassReplyLost
	})
}

// prevents says in how many of the screened faults a path was spared the harm that the plain lock has suffered.
func (r review) prevents(path string) string {
	i := slices.IndexFunc(r.Remedies, func(remedy assessment.Remedy) bool {
		return remedy.Path == path || remedy.Path == path+providerKey
	})
	if i < 0 {
		return "not tested"
	}
	plain, remedy, harm := r.Remedies[0].Safety, r.Remedies[i].Safety, r.Service.Harms()[0]
	spared, faults := 0, r.screened()
	for _, class := range faults {
		switch cell := remedy.Cells[class]; {
		case cell.Has(harm):
		case !plain.Cells[class].Has(harm) || !cell.Tested && cell.NotApplicable == "":
			return "inconclusive"
		default:
			spared++
		}
	}
	if spared == 0 {
		return "no"
	}
	return fmt.Sprintf("in %d of %d faults", spared, len(faults))
}
