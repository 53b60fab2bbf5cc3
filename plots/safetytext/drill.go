package safetytext

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"lockcost/plots/text"
	"lockcost/results"
	"lockcost/results/safety"
	"lockcost/results/units"
)

// WriteDrill writes the summary of a drill.
func WriteDrill(w io.Writer, d *safety.Drill) error { return text.Write(w, DrillSections(d)) }

// DrillSections returns the verdict of a drill with its evidence, and its table.
func DrillSections(d *safety.Drill) []text.Section {
	verdict := text.Section{Lead: []string{text.Bold(DrillVerdict(d))}}
	if len(d.Inconclusive) > 0 {
		verdict.Notes = []string{"Evidence is missing: " + strings.Join(d.Inconclusive, "; ") + "."}
	}
	if d.TriggerStatus != "" {
		verdict.Notes = append(verdict.Notes, "Trigger, at 0 s: "+d.TriggerStatus+".")
	}
	const maxChanges = 3
	for _, c := range d.Changes[:min(len(d.Changes), maxChanges)] {
		verdict.Notes = append(verdict.Notes, primaryChange(d, c))
	}
	if more := len(d.Changes) - maxChanges; more > 0 {
		verdict.Notes = append(verdict.Notes, fmt.Sprintf("And %d more: see drill.json.", more))
	}
	verdict.Notes = append(verdict.Notes, text.Incidents(d.Environment)...)
	return []text.Section{verdict, drillTable(d)}
}

// DrillVerdict returns the result of a drill in a sentence or two.
func DrillVerdict(d *safety.Drill) string {
	var losing, chargingTwice, recordingTwice []string
	var atRisk, lost, lostCharges int
	for _, p := range d.Paths {
		atRisk += int(p.AtRisk)
		lostCharges += int(p.Events[safety.LostCharge])
		if n := p.Events[safety.LostGrant]; n > 0 {
			lost += int(n)
			losing = append(losing, p.Path)
		}
		if p.Events[safety.ChargedTwice] > 0 {
			chargingTwice = append(chargingTwice, p.Path)
		} else if p.Events[safety.RecordedTwice] > 0 {
			recordingTwice = append(recordingTwice, p.Path)
		}
	}
	var findings []string
	if lostCharges > 0 {
		findings = append(findings, "the ledger, not Redis, lost "+units.Count(lostCharges, "acknowledged charge"))
	}
	if losing != nil {
		findings = append(findings, text.List(losing, "and")+" lost "+units.Count(lost, "acknowledged lock"))
	}
	if chargingTwice != nil {
		findings = append(findings, text.List(chargingTwice, "and")+" charged orders twice")
	}
	if recordingTwice != nil {
		findings = append(findings, text.List(recordingTwice, "and")+" recorded orders twice")
	}
	switch {
	case d.Unsafe():
		return "ANOMALIES: " + strings.Join(findings, "; ") + "."
	case d.Rejected != "":
		return "INCONCLUSIVE: " + d.Rejected + "."
	case len(d.Inconclusive) > 0:
		return "INCONCLUSIVE: this drill does not show that locks survive a failover."
	}
	return fmt.Sprintf("CLEAN: none of %s at risk was lost. One clean failover is no guarantee: "+
		"a crash with replication lag can still lose locks.", units.Count(atRisk, "lock"))
}

// DrillConditions describes the load of a drill, with the rate that it reached if that is
// more than 1 % short.
func DrillConditions(d *safety.Drill) string {
	var sent, dropped float64
	for _, p := range d.Paths {
		sent += float64(p.Requests)
		dropped += float64(p.Errors[safety.DriverOverloaded])
	}
	rate := units.Rate(d.Plan.RatePerS) + " locks/s per path"
	if dropped > 0.01*(sent+dropped) {
		// A whole number could round a low rate up to the planned one.
		reached := math.Floor(10*d.Plan.RatePerS*sent/(sent+dropped)) / 10
		rate = fmt.Sprintf("%s of %s (driver overloaded)", units.Rate(reached), rate)
	}
	return fmt.Sprintf("%s for %v, each held for %v or until the outage ends",
		rate, time.Duration(d.EndNS).Round(time.Second), time.Duration(d.Plan.HoldNS))
}

func primaryChange(d *safety.Drill, c results.PrimaryChange) string {
	seconds := func(ns int64) float64 { return float64(ns-max(d.TriggerNS, 0)) / 1e9 }
	s := "Failover"
	if c.Restart {
		s = "Restart"
	}
	if d.Plan.Shards > 0 {
		s += fmt.Sprintf(" of shard %d of %d", c.Shard+1, d.Plan.Shards)
	}
	s += fmt.Sprintf(" seen at %.1f s: primary %s", seconds(c.SeenNS), c.From.Addr)
	if c.To.Addr != c.From.Addr {
		s += " → " + c.To.Addr
	}
	if c.To.RunID != "" {
		s += fmt.Sprintf(", run_id %.8s → %.8s", c.From.RunID, c.To.RunID)
	}
	switch {
	case c.DemotedNS == 0:
		s += ". The old primary was never demoted"
	case c.DemotedNS-c.SeenNS > d.Plan.OpTimeoutNS+int64(time.Second):
		s += fmt.Sprintf(". Both were primaries until %.1f s", seconds(c.DemotedNS))
	}
	return s + "."
}

func drillTable(d *safety.Drill) text.Section {
	s := text.Section{
		Title: text.JoinNonEmpty("; ", DrillConditions(d), d.Environment.TLS),
		Rows: [][]string{{
			"path", "outage", "at risk", "lost", "charged twice", "recorded twice", "orphaned", "P99 before → after",
		}},
	}
	for _, p := range d.Paths {
		event := func(e safety.Event) string {
			if n, checked := p.Events[e]; checked {
				return fmt.Sprint(n)
			}
			return text.Absent
		}
		p99 := func(phase safety.Phase) string {
			if ns := p.Phases[phase].P99NS; ns != nil {
				return units.Duration(*ns)
			}
			return text.Absent
		}
		outage := text.Absent
		if p.OutageNS > 0 {
			outage = units.Duration(p.OutageNS)
		}
		s.Rows = append(s.Rows, []string{
			p.Path, atLeast(p.OutageOpen, outage), fmt.Sprint(p.AtRisk),
			atLeast(p.Unverified > 0, event(safety.LostGrant)), event(safety.ChargedTwice),
			event(safety.RecordedTwice), atLeast(p.OrphansExpired, event(safety.OrphanedLock)),
			p99(safety.Before) + " → " + p99(safety.After),
		})
		if len(p.Errors) > 0 {
			s.Notes = append(s.Notes, fmt.Sprintf("Errors of %s: %s.", p.Path, errorCounts(p.Errors)))
		}
	}
	if len(s.Notes) == 0 {
		s.Notes = append(s.Notes, "No errors.")
	}
	s.Notes = append(s.Notes, text.NonEmpty([]string{clientOutages(d)})...)
	if d.Unsafe() && d.Plan.Sentinels > 1 && len(d.Paths) > 1 {
		s.Notes = append(s.Notes, "The counts of the paths also differ by chance, because the Sentinels notify their "+
			"clients at different times.")
	}
	s.Notes = append(s.Notes, text.Clients(d.Environment)...)
	for _, skipped := range d.Plan.Skipped {
		s.Notes = append(s.Notes, "Skipped: "+skipped+".")
	}
	outage := "The outage is the longest time without a granted lock"
	if d.Plan.Shards > 0 && len(d.Changes) > 0 {
		outage += fmt.Sprintf(" on a shard that failed over, which gets about %.0f requests/s",
			d.Plan.RatePerS/float64(d.Plan.Shards))
	}
	s.Notes = append(s.Notes, outage+". A lock is at risk if it was held when the primary changed, or was lost. It "+
		"is orphaned if it was left in Redis without a holder. Orders are charged by the payment provider and recorded "+
		"in the ledger. P99 is the latency of an acquire. A dash ("+text.Absent+") means not measured.")
	return s
}

// clientOutages says how much of the outages is the clients' own, or returns "" if that is unknown.
func clientOutages(d *safety.Drill) string {
	const negligible = int64(100 * time.Millisecond) // about the interval at which the primary is observed
	var slow []string
	for _, p := range d.Paths {
		if p.ClientOutageNS == nil {
			return ""
		} else if *p.ClientOutageNS > negligible {
			slow = append(slow, units.Duration(*p.ClientOutageNS)+" for "+p.Path)
		}
	}
	if slow == nil {
		return "Once the new primary was seen, the clients added at most " + units.Duration(negligible) + " to the outage."
	}
	return "Part of the outage is the client's, which had no answer after the new primary was seen: " +
		text.List(slow, "and") + "."
}

// atLeast marks a cell as a lower bound.
func atLeast(lowerBound bool, cell string) string {
	if lowerBound && cell != text.Absent {
		return "≥" + cell
	}
	return cell
}

// errorCounts lists errors by kind, the most frequent first.
func errorCounts(counts map[string]int64) string {
	kinds := slices.SortedFunc(maps.Keys(counts), func(a, b string) int {
		return cmp.Or(cmp.Compare(counts[b], counts[a]), cmp.Compare(a, b))
	})
	for i, kind := range kinds {
		kinds[i] = fmt.Sprintf("%d %s", counts[kind], kind)
	}
	return strings.Join(kinds, ", ")
}
