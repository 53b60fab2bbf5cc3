package latencytext

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"lockcost/plots/text"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/results/units"
)

// Sweep puts the Capacity of a summarized sweep into tables and sentences. It does not need the record's Entries.
type Sweep struct {
	*latency.Record
	Names map[string]string // what a review calls the paths; nil in the summary of a sweep
}

// Label returns what a path is called in a table or a figure, which is its Name without an article.
func (s Sweep) Label(path string) string { return strings.TrimPrefix(s.Name(path), "the ") }

// Name returns what a path is called in a sentence.
func (s Sweep) Name(path string) string { return cmp.Or(s.Names[path], path) }

// WriteSweep writes the table and the findings of a summarized sweep. The details are its formulas and every step.
func WriteSweep(w io.Writer, r *latency.Record, details bool) error {
	s := Sweep{Record: r}
	header := text.Section{Lead: s.Conditions()}
	if r.Interrupted {
		header.Lead = append(header.Lead, "INTERRUPTED: partial results; the same command with --out resumes the sweep.")
	}
	sections := []text.Section{anomalySection(r.Anomalies, r.Environment), header}
	sections = append(sections, s.Sections()...)
	sections = append(sections, text.Section{Lead: s.findings()})
	if details {
		sections = append(sections, s.Formulas(), s.steps(),
			text.Section{
				Title: "Notes", Notes: text.NonEmpty(slices.Concat(r.Plan.NotRun, r.Environment.Notes)),
			})
	}
	return text.Write(w, sections)
}

// findings returns the paragraphs below the tables.
func (s Sweep) findings() []string {
	connections := s.Connections()
	if connections != "" && !slices.ContainsFunc(s.Capacity, blocksConnection) {
		connections += " Measure that with --pool shared."
	}
	var lag []string
	for _, c := range s.waiting() {
		lag = append(lag, s.LagLimit(c))
	}
	r := s.Record
	return text.NonEmpty(slices.Concat(
		[]string{
			text.JoinNonEmpty(" ", s.Affordable(), s.Stalls(), connections),
			text.JoinNonEmpty(" ", append(lag, s.WithoutReplica())...),
			text.JoinNonEmpty(" ", s.Legend(), s.PoolTerms()),
		},
		s.Caveats(),
		[]string{
			s.rttNote(), abortedNote(r), failoverNote(r), heldUpNote(r), notRunNote(r.Plan), unavailableNote(r.Environment),
		}))
}

// rttNote warns of a proxy that missed its RTT at one of the user's rates.
func (s Sweep) rttNote() string {
	var entries []*latency.Entry
	for i, e := range s.Entries {
		if e.Series == latency.SeriesLock && slices.Contains(s.Plan.Sweep.RatesPerS, e.RatePerS) {
			entries = append(entries, &s.Entries[i])
		}
	}
	return rttNote(entries)
}

// Sections returns the tables for a terminal. One that is too wide is split in two.
func (s Sweep) Sections() (sections []text.Section) {
	for _, series := range s.Series() {
		title := s.Title(series)
		tables := []Table{s.Table(series)}
		if !text.FitsTerminal(tables[0].lines()) {
			tables = []Table{s.limits(series), s.needs(series)}
		}
		for _, table := range tables {
			sections, title = append(sections, text.Section{Title: title, Rows: table.lines()}), ""
		}
	}
	return sections
}

// Title tells a series from the other one. It is "" if the sweep has only one.
func (s Sweep) Title(series latency.Series) string {
	switch {
	case len(s.Series()) < 2:
		return ""
	case series == latency.SeriesJob:
		return "The whole job"
	}
	return "The lock alone"
}

// Series returns those of the lock and the job that the sweep has taken to their limits.
func (s Sweep) Series() (all []latency.Series) {
	for _, series := range []latency.Series{latency.SeriesLock, latency.SeriesJob} {
		measured := slices.ContainsFunc(s.Capacity, func(c latency.Capacity) bool { return len(c.Ladder(series)) > 0 })
		if measured && len(analysis.SLOsOf(series, s.Plan.Sweep.SLOs)) > 0 {
			all = append(all, series)
		}
	}
	return all
}

// SLO returns the SLO whose percentile the table and the figure of one of s.Series show.
func (s Sweep) SLO(series latency.Series) latency.SLO {
	return analysis.SLOsOf(series, s.Plan.Sweep.SLOs)[0]
}

// SLOs lists the SLOs that were checked.
func (s Sweep) SLOs() string {
	var slos []string
	for _, slo := range s.Plan.Sweep.SLOs {
		if slo.Span == latency.SpanAcquire || s.Plan.External() {
			slos = append(slos, slo.Title())
		}
	}
	return text.List(slos, "and")
}

// Conditions returns three lines, which name the SLOs and the load, the network, and the servers.
func (s Sweep) Conditions() []string {
	arrivals := "random arrivals"
	if s.Plan.Arrivals == "constant" {
		arrivals = "evenly spaced arrivals"
	}
	return []string{
		text.JoinNonEmpty(" · ", "SLO: "+s.SLOs(), pools(s.Plan), arrivals+contention(s.Plan)),
		"Network: " + Network(s.Plan, s.Plan.Networks[0]),
		text.JoinNonEmpty(" · ", servers(s.Record), s.Environment.TLS,
			"test machine with "+units.Count(s.Environment.CPUs, "CPU")),
	}
}

// pools describes the instances and their pools, or returns "" if the user has named neither.
func pools(plan latency.Plan) string {
	switch instances := units.Count(plan.Instances, "instance"); {
	case plan.Shards > 1 && plan.Pool > 0:
		return units.Count(max(plan.Instances, 1), "instance") + " with " + units.Count(plan.Pool, "connection") +
			" to each shard"
	case plan.Instances > 1 && plan.SharedConnection:
		return instances + " with one shared connection each"
	case plan.SharedConnection:
		return "one shared connection"
	case plan.Instances > 1 && plan.Pool > 0:
		return instances + " with " + units.Count(plan.Pool, "connection") + " each"
	case plan.Instances > 1:
		return instances
	case plan.Pool > 0:
		return "a pool of " + units.Count(plan.Pool, "connection")
	}
	return ""
}

// A Table has a row for each path of a sweep. Each heading has two lines.
type Table struct {
	Headings [][2]string
	Rows     [][]string
}

func (t Table) lines() [][]string {
	if len(t.Headings) < 2 {
		return nil
	}
	var first, second []string
	for _, heading := range t.Headings {
		first, second = append(first, heading[0]), append(second, heading[1])
	}
	return append([][]string{first, second}, t.Rows...)
}

// addColumn adds a column to a table, unless all of its cells are absent.
func (s Sweep) addColumn(t *Table, above, below string, cell func(latency.Capacity) string) {
	if t.Rows == nil {
		t.Headings = [][2]string{{}}
		for _, c := range s.Capacity {
			t.Rows = append(t.Rows, []string{s.Label(c.Name)})
		}
	}
	if slices.ContainsFunc(s.Capacity, func(c latency.Capacity) bool { return cell(c) != text.Absent }) {
		t.Headings = append(t.Headings, [2]string{above, below})
		for i, c := range s.Capacity {
			t.Rows[i] = append(t.Rows[i], cell(c))
		}
	}
}

// Table returns the verdicts, the limits and the needs of the paths, for one of s.Series.
func (s Sweep) Table(series latency.Series) Table {
	t, needs := s.limits(series), s.needs(series)
	t.Headings = append(t.Headings, needs.Headings[1:]...)
	for i, row := range needs.Rows {
		t.Rows[i] = append(t.Rows[i], row[1:]...)
	}
	return t
}

func (s Sweep) limits(series latency.Series) (t Table) {
	slo := s.SLO(series)
	heading := slo.Percentile.Title() + " at"
	if series == latency.SeriesJob {
		heading = string(slo.Span) + " " + heading
	}
	for _, rate := range s.Plan.Sweep.RatesPerS {
		s.addColumn(&t, heading, perSecond(rate), func(c latency.Capacity) string {
			if step := c.Ladder(series).At(rate); step.RatePerS == rate {
				return stepCell(step, slo)
			} else if step.RatePerS > 0 {
				return "not tried"
			}
			return text.Absent
		})
	}
	s.addColumn(&t, "meets the", "SLO up to", func(c latency.Capacity) string { return Limit(c.Ladder(series)) })
	s.addColumn(&t, "", "limited by", func(c latency.Capacity) string { return LimitedBy(c.Ladder(series)) })
	return t
}

// needs returns what to provision. With two series, the lock's table has Redis and the job's the database.
func (s Sweep) needs(series latency.Series) (t Table) {
	add := func(above, below string, value func(latency.Capacity) float64, format func(float64) string) {
		s.addColumn(&t, above, below, func(c latency.Capacity) string {
			if value(c) == 0 {
				return text.Absent
			}
			return format(value(c))
		})
	}
	all := s.Series()
	if series == all[0] {
		add("Redis", "CPU", func(c latency.Capacity) float64 { return c.RedisCPURatio }, CPU)
		add("Redis", "pool*", func(c latency.Capacity) float64 { return float64(c.LockPool.Size) }, units.Rate)
	}
	if series == all[len(all)-1] {
		add("commits", "per s*", func(c latency.Capacity) float64 { return c.CommitsPerS }, units.Rate)
		add("DB", "pool*", func(c latency.Capacity) float64 { return float64(c.LedgerPool.Size) }, units.Rate)
		add("DB pool if held", "while paying*", func(c latency.Capacity) float64 { return float64(c.HeldLedgerPool.Size) },
			units.Rate)
	}
	return t
}

// CPU formats a share of one core as a whole percentage of at least 1.
func CPU(ratio float64) string { return fmt.Sprintf("%.0f %%", max(100*ratio, 1)) }

func perSecond(rate float64) string { return units.Rate(rate) + "/s" }

// Overloaded is the cell for a rate that a path does not sustain.
const Overloaded = "overloaded"

// stepCell gives a step's percentile and verdict. It names the percentile if another SLO than the usual one decides.
func stepCell(step latency.Step, usual latency.SLO) string {
	ns := step.ValueNS
	if step.SLO == usual {
		ns = step.LatencyNS
	}
	value := units.MillisUp(ns) + " ms"
	if step.Outcome == latency.SLOMet && 11*ns > 10*step.SLO.LimitNS { // rounding up could cross the limit
		value = units.Millis(ns, 3) + " ms"
	}
	switch {
	case step.Bottleneck.Local() || step.ValueNS == 0 && !step.Overloaded: // the latency is not the path's
		return string(step.Outcome)
	case step.Overloaded: // the latency grows with the length of a round
		return Overloaded
	case step.ValueNS == latency.Never, ns <= step.SLO.LimitNS && step.ValueNS > step.SLO.LimitNS:
		value = units.Percent(step.FailedRatio) + " fail,"
	case step.SLO != usual || step.Span != usual.Span:
		value = fmt.Sprintf("%s %s %s", step.Span, step.SLO.Percentile.Title(), value)
	}
	return value + " " + string(step.Outcome)
}

// Limit formats the highest rate of a ladder that has met the SLO. That has ≥ in front unless the path's own limit was
// found just above it.
func Limit(l latency.Ladder) string {
	met, beyond := l.Limit()
	switch found := beyond < len(l) && !l[beyond].Bottleneck.Local() && !l[beyond].Passing; {
	case len(l) == 0:
		return text.Absent
	case met < 0 && found:
		return "<" + perSecond(l[beyond].RatePerS)
	case met < 0, beyond < len(l) && l[beyond].Passing && !l[beyond].Bottleneck.Local(): // it can come at any rate
		return "unknown"
	case found && beyond <= met+2: // several inconclusive steps leave it open
		return perSecond(l[met].RatePerS)
	}
	return "≥" + perSecond(l[met].RatePerS)
}

// LimitedBy names what has ended a ladder.
func LimitedBy(l latency.Ladder) string {
	switch _, beyond := l.Limit(); {
	case len(l) == 0:
		return text.Absent
	case beyond < len(l) && l[beyond].Bottleneck.Local() && l[beyond].Disturbance == latency.Throttling:
		return "test CPU quota"
	case beyond < len(l):
		return cause(l[beyond].Bottleneck)
	}
	return "not reached"
}

func cause(b latency.Bottleneck) string {
	switch b {
	case latency.BottleneckDriver, latency.BottleneckNoise, latency.BottleneckMachine:
		return "test machine"
	case latency.BottleneckBudget:
		return "lockcost's pool"
	case latency.BottleneckPool:
		return "the pool"
	case latency.BottleneckBlocked:
		return "the blocked connection"
	case latency.BottleneckLockCPU:
		return "Redis's CPU"
	case latency.BottleneckLock:
		return "the lock server"
	case latency.BottleneckReplica:
		return "the replica"
	case latency.BottleneckLedger:
		return "the database"
	case latency.BottleneckServerStalls:
		return "Redis's stalls"
	case latency.BottleneckStalls:
		return "latency spikes"
	case latency.BottleneckLatency:
		return "round-trip time"
	}
	return string(b)
}

// Legend explains the columns that say what to provision.
func (s Sweep) Legend() string {
	legend := "* is computed for " + perSecond(s.Plan.Sweep.Peak()) + ", and a pool is for each instance."
	if s.Plan.Shards > 1 {
		legend += " It needs that Redis pool to each shard."
	}
	if s.Plan.External() {
		legend += " Redis's CPU includes its other clients."
	}
	return legend
}

// Formulas shows how the computed values follow from the measured ones.
func (s Sweep) Formulas() text.Section {
	rate := s.Plan.Sweep.Peak() / float64(max(s.Plan.Instances, 1))
	product := func(busy float64, poolsOfInstance int) string {
		if busy == 0 {
			return text.Absent
		}
		return fmt.Sprintf("%s ms: %.2f busy", units.Millis(int64(1e9*busy*float64(poolsOfInstance)/rate), 3), busy)
	}
	section := text.Section{
		Title: "How the needs are computed",
		Lead: []string{fmt.Sprintf("Each instance starts %s jobs a second. That rate times the time for which a job uses a "+
			"connection is the mean number of busy connections (Little's law).", units.Rate(rate))},
		Rows: [][]string{{"", "Redis", "DB", "DB if held while paying"}},
		Notes: append([]string{
			"An advised pool is the smallest in which at most 1 % of randomly arriving jobs wait for a connection, or fewer " +
				"for an SLO above P99 (Erlang C). It assumes that the server takes twice as long as it did, or that a lock " +
				"with WAIT takes as long as the SLO allows. It has no room for the service's other commands.",
			"Redis's CPU is the primary's share of one core. It grows more slowly than the rate, so do not scale it.",
		}, s.background()...),
	}
	if s.Plan.Shards > 1 {
		section.Lead[0] += fmt.Sprintf(" Those to Redis are divided among %d shards.", s.Plan.Shards)
	}
	for _, c := range s.Capacity {
		section.Rows = append(section.Rows, []string{
			s.Label(c.Name), product(c.LockPool.Busy, s.Plan.Pools(c.SweptPath)/max(s.Plan.Instances, 1)),
			product(c.LedgerPool.Busy, 1), product(c.HeldLedgerPool.Busy, 1),
		})
	}
	return section
}

// steps lists every step that was measured.
func (s Sweep) steps() text.Section {
	rows := [][]string{{"path", "series", "rate", "lag", "latency", "all moments", "failed", "SLO", "bottleneck"}}
	for _, c := range s.Capacity {
		for _, series := range []latency.Series{latency.SeriesLock, latency.SeriesJob, latency.SeriesLag} {
			if series != latency.SeriesJob && c.LockOf != c.Name {
				continue
			}
			for _, step := range c.Ladder(series) {
				measured := latency.Latency{ValueNS: step.LatencyNS, LowNS: step.LatencyNS, LowerBound: step.Overloaded}
				measured.Samples = min(step.LatencyNS, 1)
				unfiltered := measured
				unfiltered.ValueNS = cmp.Or(step.UnfilteredNS, step.LatencyNS)
				unfiltered.LowNS = unfiltered.ValueNS
				rows = append(rows, []string{
					c.Name, string(series), perSecond(step.RatePerS), units.Lease(step.ReplicaRTTNS), Latency(measured),
					Latency(unfiltered), units.Percent(step.FailedRatio), string(step.Outcome), string(step.Bottleneck),
				})
			}
		}
	}
	return text.Section{Title: "Every step, with the percentile of the SLO", Rows: rows}
}
