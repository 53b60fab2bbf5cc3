package text

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"

	"lockcost/results"
	"lockcost/results/units"
)

// Cost is CostMillis with its unit.
func Cost(c results.Cost) string { return InMillis(CostMillis(c)) }

// CostMillis formats a difference from the baseline as its 95 % confidence interval in milliseconds, such as
// "1.2 to 2.6". One that is not resolved is given as a bound, such as "less than 0.30", or as "unresolved" if there
// were too few rounds for an interval. The zero Cost is "–".
func CostMillis(c results.Cost) string {
	switch {
	case c.Rounds == 0:
		return absent
	case c.Interval == nil:
		return "unresolved"
	case !c.Resolved():
		return "less than " + units.MillisUp(c.BoundNS())
	}
	return units.MillisRange(c.Interval.LowNS, c.Interval.HighNS)
}

// LatencyMillis is like Latency, but in milliseconds and without a unit. It gives an uncertain percentile as its
// confidence interval, such as "1.2–6.0".
func LatencyMillis(l results.Latency, at results.Percentile) string {
	switch {
	case l.Samples == 0:
		return absent
	case l.Uncertain() && !l.LowerBound:
		return units.Millis(l.Interval.LowNS, 2) + "–" + units.MillisUp(l.Interval.HighNS)
	case at.InTail() && (l.Interval == nil || 20*(l.Interval.HighNS-l.Interval.LowNS) > l.ValueNS):
		// A third digit would be noise.
		return boundSigns[l.Bound()] + units.Millis(l.ValueNS, 2)
	}
	return boundSigns[l.Bound()] + units.Millis(l.ValueNS, 3)
}

// InMillis adds the unit to a result of CostMillis or LatencyMillis, unless that is not a number.
func InMillis(text string) string {
	if strings.ContainsAny(text, "0123456789") {
		return text + " ms"
	}
	return text
}

var boundSigns = map[results.Bound]string{results.LowerBound: "≥", results.UpperBound: "≤"}

// Latency formats a percentile. It has ≥ in front if it is a lower bound, and ≤ if
// driver stalls may have inflated it. The zero Latency is "–".
func Latency(l results.Latency) string {
	if l.Samples == 0 {
		return absent
	}
	return boundSigns[l.Bound()] + units.Duration(l.ValueNS)
}

// Network describes a network of the plan, such as "loopback" or "injected RTT of 1 ms to
// lock, replica and ledger".
func Network(plan results.Plan, n results.Network) string {
	var rtts []time.Duration
	peers := map[time.Duration][]string{}
	for _, hop := range []results.Hop{results.ClientRTT, results.ReplicaRTT, results.LedgerRTT} {
		rtt, peer := n.RTT(hop), hop.Peer()
		if hop == results.ClientRTT {
			peer = "lock"
		}
		if rtt > 0 && peers[rtt] == nil {
			rtts = append(rtts, rtt)
		}
		peers[rtt] = append(peers[rtt], peer)
	}
	var parts []string
	for _, rtt := range rtts {
		parts = append(parts, fmt.Sprintf("%g ms to %s", float64(rtt)/1e6, List(peers[rtt], "and")))
	}
	injected := "injected RTT of " + strings.Join(parts, ", ")
	switch {
	case plan.Env == "external" && parts == nil:
		return "your network"
	case plan.Env == "external":
		return "your network + " + injected
	case parts == nil:
		return "loopback"
	case len(peers[0]) > 0:
		return injected + " only"
	}
	return injected
}

// Conditions describes the rate and the network of a comparison, such as
// "1,000 jobs/s, loopback".
func Conditions(plan results.Plan, c results.Conditions) string {
	unit := " jobs/s, "
	if c.Effect != results.EffectCharge {
		unit = " acquires/s without a job, "
	}
	text := units.Rate(c.RatePerS) + unit + Network(plan, c.Network)
	if c.LedgerSync {
		text += ", commits synced"
	}
	return text
}

// JoinNonEmpty is like strings.Join but skips empty strings.
func JoinNonEmpty(sep string, texts ...string) string {
	return strings.Join(slices.DeleteFunc(slices.Clone(texts), func(s string) bool { return s == "" }), sep)
}

// List formats names as "a, b or c".
func List(names []string, conjunction string) string { return english.WordSeries(names, conjunction) }

// Heading describes the rates and the network of a table, such as "1,000 jobs/s, loopback".
func Heading(plan results.Plan, t results.Table) string {
	if t.Acquire.Conditions == t.Job.Conditions || t.Acquire.Paths == nil {
		return Conditions(plan, t.Job.Conditions)
	}
	acquires, then := " acquires/s", ""
	if t.Acquire.Effect != results.EffectCharge {
		acquires, then = " acquires/s without a job", "then "
	}
	return fmt.Sprintf("%s, %s%s jobs/s, %s",
		units.Rate(t.Acquire.RatePerS)+acquires, then, units.Rate(t.Job.RatePerS), Network(plan, t.Job.Network))
}

// rowGroup is a part of a table below a heading. Each row begins with the name of a path.
type rowGroup struct {
	heading string
	rows    [][]string
}

// pathTable formats a table with aligned columns. It begins with the header rows in rows, and continues with each
// group below its heading.
func pathTable(rows [][]string, groups []rowGroup) []string {
	above := map[int][]string{} // lines to insert, by row
	for _, g := range groups {
		above[len(rows)] = []string{g.heading}
		rows = append(rows, g.rows...)
	}
	// The longest names get lines of their own until the table fits.
	for length := width; length > 0 && !fitsTerminal(rows); length-- {
		for i, row := range rows {
			if len(row[0]) >= length {
				above[i] = append(above[i], "  "+row[0])
				row[0] = ""
			}
		}
	}
	var lines []string
	for i, line := range Columns(rows) {
		lines = append(append(lines, above[i]...), line)
	}
	return lines
}
