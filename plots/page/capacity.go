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
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/results/safety"
	"lockcost/results/units"
)

// sweep returns the review's sweep, with the page's names for the paths, and with the service's payments.
func (r review) sweep() latencytext.Sweep {
	record := *r.Sweep
	record.Capacity = slices.Clone(record.Capacity)
	plan := record.Plan
	s := latencytext.Sweep{Record: &record, Library: r.library() != "", Names: r.remedyNames(), Faults: r.lostRecords()}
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
	if s.SlowRatio == 0 || !r.given("slow-payments") && !r.given("slow-hold") {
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

// capacity returns the service's numbers and the sweep's answers, whose first table also says what each remedy
// prevents.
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
	return append([]text.Section{{Rows: r.inputs()}}, answers...)
}

// lostRecords returns the rows about the faults in which even the safest design can lose the record of a payment.
func (r review) lostRecords() (rows [][]string) {
	if r.Service.NoProviderKeys || r.Fails(r.safest()) { // the recommendation is then not that design
		return nil
	}
	then := "a paid order can turn back to unpaid"
	if !r.Service.DatabaseOnly {
		then += ", so we must reconcile with the provider"
	}
	if faults := r.safest().Safety.With(safety.PaidNotRecorded); faults != nil {
		rows = append(rows, []string{"in " + nouns(faults, "or"), then})
	}
	if slices.Contains(slices.Concat(r.Untestable, r.Untested(r.safest())), safety.ClassLedgerFailover) {
		rows = append(rows, []string{"in a database failover (not tested)", then})
	}
	return rows
}

var harms = map[safety.Event]string{safety.ChargedTwice: "a second charge", safety.RecordedTwice: "a duplicate row"}

// recommendation says what the trials support. It names every change that the second sheet asks for.
func (r review) recommendation() string {
	best := r.safest()
	var first string
	switch {
	case r.Service.NoProviderKeys:
		first = "Without idempotency keys at the payment provider, no tested remedy stops every second charge. To pay at " +
			"most once, we must commit a claim on the order before the payment, never let it expire, and ask the provider " +
			"about every interrupted order. A database failover can undo a claim."
	case r.Fails(best):
		return "The safeguards that were tested did not prove safe in every fault, so this review recommends none."
	case !r.Passes(best) && best == r.Changed:
		first = "The likely remedy is to add " + r.changeTo(best) + ", but some of its trials were inconclusive."
	case !r.Passes(best):
		first = "Some trials of our safeguards were inconclusive, so this review recommends no other safeguard yet."
	case best == r.Changed:
		first = fmt.Sprintf("So that no order is %s, we should keep our lock and add %s.", r.twice(), r.changeTo(best))
	default:
		first = "We should keep our safeguards, with which no order was " + r.twice() + " in the faults that were tested."
	}
	return text.JoinNonEmpty(" ", first, r.furtherChanges(), r.shortfall())
}

// furtherChanges says what the safest design needs besides its safeguards, or returns "".
func (r review) furtherChanges() string {
	intent := ""
	if r.storesIntent() {
		intent = "store a payment intent for each order (a second, unmeasured call to the provider)"
	}
	retry, _ := r.retryAdvice()
	if all := text.JoinNonEmpty(", and ", intent, retry); all != "" {
		return "We must also " + all + "."
	}
	return ""
}

// shortfall warns if the lock or the guard of the safest design has not met the SLO in the sweep, or returns "".
func (r review) shortfall() string {
	s, guard := r.sweep(), "conditional"
	if r.safest().Guard == "unique" {
		guard = "idempotent"
	}
	paths := []latency.Capacity{r.sweptLock()}
	if slices.Contains(s.Series(), latency.SeriesJob) { // a guard has no part in the lock alone
		paths = append(paths, r.swept(guard))
	}
	if predicate := s.Shortfall(paths); predicate != "" {
		return "This design " + predicate + "."
	}
	if s.Plan.Sweep.Peak() < r.Service.RatePerS {
		return "The tables below are for less than our rate."
	}
	return ""
}

// sweptLock returns the path of the sweep that stands for the service's lock, or the zero value.
func (r review) sweptLock() latency.Capacity {
	lock, _, _ := strings.Cut(r.Service.Path, ":")
	switch own, plain := r.swept(r.Service.Path, lock), r.swept("setnx"); {
	case own.Name != "", lock != "setnx" && r.library() == "":
		return own
	case r.librarySendsWait():
		return r.swept("setnx-wait")
	case plain.Name != "":
		return plain
	}
	return latency.Capacity{Lock: r.swept("conditional", "idempotent").Lock} // they take the plain lock
}

// swept returns the first of the named paths that the sweep has, or the zero value. A path with the option pool has
// another name, because its connections are not the service's.
func (r review) swept(names ...string) latency.Capacity {
	for _, name := range names {
		if i := slices.IndexFunc(r.Sweep.Capacity, func(c latency.Capacity) bool { return c.Name == name }); i >= 0 {
			return r.Sweep.Capacity[i]
		}
	}
	return latency.Capacity{}
}

func (r review) librarySendsWait() bool {
	return slices.ContainsFunc(r.Environment.Clients, func(c results.Client) bool { return c.Waits != nil && *c.Waits })
}

// capacityConditions says what was measured for the first sheet, and where.
func (r review) capacityConditions() string {
	where := "a test machine"
	if r.Sweep.Plan.External() {
		where = "our own servers, from a machine"
	}
	waits := ""
	if r.librarySendsWait() {
		waits = "Our " + r.library() + " sends WAIT, so WAIT's cost and needs apply to every remedy."
	}
	client := "its own client, not " + cmp.Or(r.library(), "ours") + ","
	if r.library() != "" && r.swept(r.Service.Path, r.library()).Name != "" {
		client = r.library() + ", and the remedies with its own client,"
	}
	return text.JoinNonEmpty(" ", fmt.Sprintf("lockcost measured %s on %s with %s.",
		client, where, units.Count(r.Sweep.Environment.CPUs, "CPU")), r.sweep().Noise(), waits)
}

// inputs returns a table with the numbers of the service for which the capacity was measured.
func (r review) inputs() [][]string {
	s, plan, mark := r.sweep(), r.Sweep.Plan, r.assumed
	if r.SweepGiven {
		mark = func(value string, _ ...string) string { return value }
	}
	rate, pool := r.assumed(units.Rate(r.Service.RatePerS)+" orders/s", "rate"), "no given size"
	if peak := plan.Sweep.Peak(); peak > r.Service.RatePerS {
		rate += ", later " + units.Rate(peak)
	}
	if plan.SharedConnection {
		pool = "one shared connection"
	} else if plan.Pool > 0 {
		pool = fmt.Sprint(plan.Pool)
	}
	mean := int64(r.meanPayment())
	payment := r.assumed(units.Lease(mean), "hold")
	if mean > r.Service.HoldNS {
		payment = r.assumed(units.Lease(mean), "hold", "slow-payments", "slow-hold") + ", with the slow ones"
	}
	header := []string{"our service", "instances", "Redis pool each", "average " + s.WorkName(), "SLO"}
	row := []string{
		rate, mark(fmt.Sprint(max(plan.Instances, 1)), "instances"), mark(pool, "pool"),
		payment, mark(s.SLOs(), "slo"),
	}
	if !plan.External() {
		header = append(header, "simulated RTT to Redis", "to "+r.replicas(), "to "+r.database())
		for _, hop := range hops {
			distance := "same host"
			if rtt := plan.Networks[0].RTT(hop); rtt > 0 {
				distance = setting(int64(rtt))
			}
			row = append(row, mark(distance, string(hop)))
		}
	}
	return [][]string{header, row}
}

var hops = []results.Hop{results.ClientRTT, results.ReplicaRTT, results.LedgerRTT}

func (r review) database() string { return cmp.Or(r.Environment.Ledger(), "the database") }

// replicas names the replicas of the service's Redis.
func (r review) replicas() string {
	return "its " + english.PluralWord(r.Service.Replicas, "replica", "")
}

// injected describes the simulated network, as a phrase that begins with "with".
func (r review) injected(n results.Network) string {
	var parts []string
	for i, peer := range []string{"Redis", r.replicas(), r.database()} {
		distance := "on the same host"
		if rtt := n.RTT(hops[i]); rtt > 0 {
			distance = setting(int64(rtt)) + " away"
		}
		parts = append(parts, peer+" "+r.assumed(distance, string(hops[i])))
	}
	return "with " + text.List(parts, "and")
}

// legend explains the † if any of the texts or sections has one, and is otherwise "".
func legend(parts ...any) string {
	if !strings.Contains(fmt.Sprint(parts...), "†") {
		return ""
	}
	return "† marks a default that we have not confirmed."
}

// footnote ends the first sheet.
func (r review) footnote() string {
	return text.JoinNonEmpty(" ", legend(r.recommendation(), r.capacity()),
		"The test ran on "+r.Sweep.StartedAt.Format(time.DateOnly)+".")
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
