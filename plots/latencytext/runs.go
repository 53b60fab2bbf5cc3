package latencytext

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"lockcost/plots/text"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/results/units"
)

// MaxRuns is the number of runs that a table and a figure have room for.
const MaxRuns = 4

// Runs puts several runs side by side at the P99. Each is compared with the first.
type Runs struct {
	Records []*latency.Record
	Tags    []string // what differs between the runs, or letters if that is too long for a column
	Matches []analysis.Match

	dirs, names, common []string
}

// CheckComparable says why a summarized record cannot be one of Runs. Its errors continue a sentence about a directory.
func CheckComparable(r *latency.Record) error {
	switch {
	case r.Plan.Sweep != nil:
		return errors.New("holds a sweep")
	case r.Plan.Keys > 0:
		return errors.New("holds a run with --keys")
	case r.Count() == 0:
		return errors.New("holds a run without results")
	}
	return nil
}

// NewRuns takes from 2 to MaxRuns records that pass CheckComparable, and the directory of each.
func NewRuns(dirs []string, records []*latency.Record) Runs {
	const maxTag = 24
	s := Runs{Records: records, Matches: analysis.Matches(records), dirs: dirs}
	s.names, s.common = nameRuns(dirs, records)
	s.Tags = slices.Clone(s.names)
	if slices.ContainsFunc(s.names, func(name string) bool { return len(name) > maxTag }) {
		for i := range s.Tags {
			s.Tags[i] = "run " + string(rune('A'+i))
		}
	}
	return s
}

// Key says what each tag stands for, unless the tags say that themselves.
func (s Runs) Key() (lines []string) {
	for i, tag := range s.Tags {
		if tag != s.names[i] {
			lines = append(lines, text.Capitalize(tag)+": "+s.names[i])
		}
	}
	return lines
}

// Conditions names what all runs have in common.
func (s Runs) Conditions() string { return "All runs: " + strings.Join(s.common, " · ") }

// Label returns the label of a match, and the names that its path has in the runs.
func (s Runs) Label(m analysis.Match) (_ text.Label, names string) {
	var all []string
	wait := s.Records[0].Plan.Wait()
	for i, run := range m.Runs {
		if run.Path != nil && !slices.Contains(all, run.Path.Name()) {
			all = append(all, run.Path.Name())
		}
		if s.Records[i].Plan.Wait() != wait {
			wait = "WAIT"
		}
	}
	l := text.LabelOf(all[0], m.Form, wait)
	if m.Form.Pool != "" {
		l = l.On(m.Form.Pool)
	}
	return l, strings.Join(all, ", ")
}

// A Measure is a column of the figure, and a part of the table.
type Measure struct {
	Title  string
	Metric latency.SpanName
	Added  bool // it is what a path adds to the baseline
}

// Measures returns the acquire, and the job if any run has one. What paths add to the job can be compared only if they
// add it to the same baseline, and the whole job is shown otherwise.
func (s Runs) Measures() []Measure {
	all := []Measure{{Title: "Acquire P99", Metric: latency.SpanAcquire}}
	var baselines []results.Form
	several := false
	for _, r := range s.Records {
		if c := latency.Tables(r.Entries)[0].Job; c.Baseline() != nil && c.Baseline().Measures(latency.SpanJob) {
			baselines, several = append(baselines, r.Plan.Form(c.Baseline().Name())), several || len(c.Subjects()) > 1
		}
	}
	switch {
	case baselines == nil:
		return all
	case several && len(slices.Compact(baselines)) == 1:
		return append(all, Measure{"Added to the job's P99", latency.SpanJob, true})
	}
	return append(all, Measure{Title: "Job P99", Metric: latency.SpanJob})
}

// Applies reports whether any run has a measure for a match. The job of a control does not count.
func (v Measure) Applies(m analysis.Match) bool {
	return slices.ContainsFunc(m.Runs, func(run analysis.Measurement) bool {
		row, measured := run.Row(v.Metric)
		return measured && (v.Metric == latency.SpanAcquire || !row.Control)
	})
}

// cell returns the P99 of a match in a run. added is not set for the baseline, which has its whole job in that place.
func (v Measure) cell(run analysis.Measurement) (_ analysis.Cell, added, measured bool) {
	row, measured := run.Row(v.Metric)
	if !measured {
		return analysis.Cell{}, false, false
	}
	return row.Cell(v.Metric, results.P99), v.Added && row.Entry != run.In(v.Metric).Baseline(), true
}

// noChange stands for a change that is not resolved, which is not the same as none.
const noChange = "no clear change"

// Change says how the ith run of a match differs from the first, such as "1.3 ms slower". It returns "" for the first
// run, and if either has no number with a confidence interval.
func (v Measure) Change(m analysis.Match, i int) (words string, resolved bool) {
	from, _, _ := v.cell(m.Runs[0])
	to, added, _ := v.cell(m.Runs[i])
	switch change := analysis.ChangeOf(from, to, added); {
	case i == 0 || change == nil:
		return "", false
	case !change.Resolved:
		return noChange, false
	case change.DiffNS < 0:
		return units.Millis(-change.DiffNS, 2) + " ms faster", true
	default:
		return units.Millis(change.DiffNS, 2) + " ms slower", true
	}
}

// quote returns a cell of the table.
func (v Measure) quote(m analysis.Match, i int) string {
	cell, added, measured := v.cell(m.Runs[i])
	value := QuoteLatency(cell.Latency).Short(false)
	switch {
	case !measured:
		return text.Absent
	case added:
		value = QuoteAdded(cell).Short(false)
	case cell.Problem != nil:
		value = ProblemWord(cell.Problem)
	}
	if row, _ := m.Runs[i].Row(v.Metric); analysis.FailedRatio(*row.Entry, v.Metric) > 0 {
		value += ", " + units.Percent(analysis.FailedRatio(*row.Entry, v.Metric)) + " failed"
	}
	if words, resolved := v.Change(m, i); resolved {
		value += " (" + words + ")"
	}
	return value
}

// about returns what is to be said about each run after its tag, or once if it is the same for all.
func (s Runs) about(say func(*latency.Record) string) (all []string) {
	var said []string
	for i, r := range s.Records {
		if said = append(said, say(r)); said[i] != "" {
			all = append(all, s.Tags[i]+": "+said[i])
		}
	}
	if len(slices.Compact(said)) == 1 {
		return text.NonEmpty(said[:1])
	}
	return all
}

// Warnings returns what is wrong with the data of each run, what it lacks, and its misses of SLOs that have no bar.
func (s Runs) Warnings() []string {
	return s.about(func(r *latency.Record) string {
		var wrong, interrupted string
		if r.Anomalies != nil {
			wrong = Anomalies(r.Anomalies) + "."
		}
		if r.Interrupted {
			interrupted = "INTERRUPTED: partial results."
		}
		return text.JoinNonEmpty(" ", wrong, interrupted, Withheld(r),
			UnmarkedMisses(r, func(c latency.SLOCheck) bool { return c.SLO.Percentile == results.P99 }))
	})
}

// hasIntervals reports whether any two results can be compared.
func (s Runs) hasIntervals() bool {
	for _, v := range s.Measures() {
		for _, m := range s.Matches {
			for i := range m.Runs {
				if words, _ := v.Change(m, i); words != "" {
					return true
				}
			}
		}
	}
	return false
}

// Notes says how far the runs can be compared.
func (s Runs) Notes() []string {
	notes := []string{"The runs are not paired: a change of ping comes from the machine or the network."}
	if s.hasIntervals() {
		notes[0] = "No change is claimed where the confidence intervals overlap. " + notes[0]
	}
	if slices.ContainsFunc(s.Matches, func(m analysis.Match) bool { return m.Reconnected }) ||
		slices.ContainsFunc(s.names, func(name string) bool { return strings.Contains(name, "slow replica") }) {
		notes = append(notes,
			"A reconnection (simulated) slows WAIT on Redis before 8.12. On Valkey 8.1+, that simulated state is permanent.")
	}
	return append(notes, s.about(func(r *latency.Record) string {
		var networks string
		if len(latency.Tables(r.Entries)) > 1 {
			networks = "Only the first network is shown."
		}
		return text.JoinNonEmpty(" ", networks, roundsHint(r), BriefNoise(r))
	})...)
}

// Write writes the table of the runs, with a column for each.
func (s Runs) Write(w io.Writer) error {
	var groups []text.RowGroup
	for _, v := range s.Measures() {
		group := text.RowGroup{Heading: v.Title}
		for _, m := range slices.DeleteFunc(slices.Clone(s.Matches), func(m analysis.Match) bool { return !v.Applies(m) }) {
			row := []string{s.rowName(v, m)}
			for i := range m.Runs {
				row = append(row, v.quote(m, i))
			}
			group.Rows = append(group.Rows, row)
		}
		groups = append(groups, group)
	}
	var head []string
	for i, dir := range s.dirs {
		head = append(head, text.JoinNonEmpty(": ", slices.Compact([]string{s.Tags[i], s.names[i]})...)+" ("+dir+")")
	}
	wrap := func(paragraphs ...string) (lines []string) {
		for _, p := range paragraphs {
			lines = append(lines, text.Wrap("", "  ", p)...)
		}
		return lines
	}
	_, err := fmt.Fprintln(w, strings.Join(slices.Concat(wrap(s.Warnings()...), wrap(head...), wrap(s.Conditions(), ""),
		text.GroupedColumns(append([]string{"in ms"}, s.Tags...), groups), wrap(""), wrap(s.Notes()...)), "\n"))
	return err
}

// rowName returns the first cell of a row of the table.
func (s Runs) rowName(v Measure, m analysis.Match) string {
	if m.Reconnected {
		return "… after a reconnection"
	}
	_, name := s.Label(m)
	for i, run := range m.Runs {
		switch _, added, measured := v.cell(run); {
		case !measured || v.Metric != latency.SpanJob:
		case v.Added && !added:
			return name + " (baseline: its whole job)"
		case UntimedCalls(s.Records[i].Plan, run.Path.Name()) != "":
			return WithUntimedCalls(s.Records[i].Plan, run.Path.Name(), name)
		}
	}
	return name
}
