package text

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"time"

	"lockcost/results"
	"lockcost/results/analysis"
	"lockcost/results/units"
)

// WriteSweep writes the highest rate of each path for each SLO, and what limited it.
// The record must be summarized.
func WriteSweep(w io.Writer, c *results.Capacity) error {
	paths := make([]results.Path, len(c.Points))
	for i, p := range c.Points {
		paths[i] = p.Path
	}
	header := Section{Lead: []string{
		fmt.Sprintf("%s: capacity, %s arrivals%s", c.StartedAt.UTC().Format(timeLayout), c.Plan.Arrivals, contention(c.Plan)),
		JoinNonEmpty("; ", c.Environment.Topology, c.Environment.TLS, Durability(c.Plan, c.Environment, paths)),
	}}
	if c.Interrupted {
		header.Lead = append(header.Lead, "INTERRUPTED: partial results; the same command with --out resumes the sweep.")
	}
	sections := append([]Section{anomalySection(c.Anomalies, c.Environment), header}, LimitTables(c)...)
	notes := append(serverNotes(c.Environment), Clients(c.Environment)...)
	for _, problem := range SweepProblems(c) {
		notes = append(notes, problem+".")
	}
	if len(c.Limits) > 0 {
		notes = append(notes,
			fmt.Sprintf("A range needs %s of at least %v at each end. The SLO is met at the lower rate. At the "+
				"higher one it is missed, or the rate is not sustained.",
				units.Count(c.Search.Rounds, "run"), time.Duration(c.Search.DurationNS)))
	}
	if slices.ContainsFunc(c.Limits, func(l results.Limit) bool { return l.Bottleneck == results.BottleneckDriver }) {
		notes = append(notes, "Where the driver (the load generator) is the bottleneck, the servers' own limit is unknown.")
	}
	notes = nonEmpty(append(notes, repeatedRuns(c), unavailableNote(c.Environment)))
	notes = append(append(notes, singleHostNote(c.Plan.Env)...), c.Environment.Notes...)
	return Write(w, append(sections, Section{Title: "Not run", Notes: c.Plan.NotRun},
		Section{Title: "Notes", Notes: notes}))
}

// SweepProblems lists the inconclusive results of a summarized sweep.
func SweepProblems(c *results.Capacity) (problems []string) {
	for _, l := range c.Limits {
		name := fmt.Sprintf("%s, %s", l.Label(), l.Effect.Title())
		switch {
		case !l.Confirmed:
			problems = append(problems, name+": the range is not confirmed")
		case l.Bottleneck == results.BottleneckNoise:
			problems = append(problems, fmt.Sprintf("%s: %s/s failed only while this machine was disturbed",
				name, units.Rate(*l.HighPerS)))
		case l.LowPerS == nil:
			problems = append(problems, fmt.Sprintf("%s: no rate met %s (%s)",
				name, l.SLO.Title(), sloEvidence(l.Steps[0].SLOCheck)))
		}
	}
	return problems
}

// Limit formats the range of a limit, such as "1,600 to 2,000/s". If the driver or the machine's
// noise was the bottleneck, the range has no upper end.
func Limit(l results.Limit) string {
	open := l.HighPerS == nil || l.Bottleneck.Local()
	var text string
	switch {
	case l.LowPerS == nil && open:
		return "unknown"
	case l.LowPerS == nil:
		text = "below " + units.Rate(*l.HighPerS) + "/s"
	case open:
		text = "at least " + units.Rate(*l.LowPerS) + "/s"
	default:
		text = units.Rate(*l.LowPerS) + " to " + units.Rate(*l.HighPerS) + "/s"
	}
	if !l.Confirmed {
		text += " (unconfirmed)"
	}
	return text
}

// LimitTables returns a table of limits for each SLO and network.
func LimitTables(c *results.Capacity) (tables []Section) {
	for _, slo := range c.Search.SLOs {
		for _, network := range c.Plan.Networks {
			tables = append(tables, limits(c, slo, network))
		}
	}
	return tables
}

func limits(c *results.Capacity, slo results.SLO, network results.Network) Section {
	rows := [][]string{{"path", "load", "limit", "bottleneck", "at the lower rate"}}
	for _, l := range c.Limits {
		if l.SLO != slo || l.Network != network {
			continue
		}
		value := absent
		if low, _ := analysis.Bracket(l.Steps); low >= 0 {
			span := l.Steps[low].Span
			value = fmt.Sprintf("%s %s %s", span, slo.Percentile.Title(), units.Duration(l.Steps[low].ValueNS))
		}
		rows = append(rows, []string{l.Name(), l.Effect.Title(), Limit(l), cmp.Or(string(l.Bottleneck), "not reached"),
			value})
	}
	table := Section{Title: fmt.Sprintf("Highest sustained rate with %s, %s", slo.Title(), Network(c.Plan, network)),
		Rows: rows}
	if !slices.ContainsFunc(c.Search.SLOs, func(s results.SLO) bool { return s.Span == results.SpanAcquire }) {
		table.Notes = []string{"For the limit of the lock alone, add an SLO of the acquire, such as --slo p99=5ms."}
	}
	return table
}
