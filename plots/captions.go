package plots

import (
	"fmt"
	"slices"

	"lockcost/plots/internal/chart"
	"lockcost/plots/latencytext"
	"lockcost/plots/text"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/results/units"
)

func (s *runPlotter) label(e *latency.Entry) text.Label {
	return latencytext.LabelOf(s.record.Plan, e.Name())
}

// question returns the title of the first slide, with the rates and the RTT.
func (s *runPlotter) question(t latency.Table) string {
	conditions := []string{units.Rate(t.Acquire.RatePerS) + " locks/s"}
	if s.hasJob() && t.Job.JobRate() < t.Acquire.RatePerS {
		conditions = append(conditions, units.Rate(t.Job.JobRate())+" jobs/s")
	}
	if rtt := latencytext.CommonRTT(s.record.Plan, t.Job.Network); rtt != "" {
		conditions = append(conditions, rtt)
	}
	return "What each remedy costs at " + text.List(conditions, "and")
}

// footnotes returns the two lines below the first slide. The second slide has the conditions in full.
func (s *runPlotter) footnotes(t latency.Table, body chart.Rows) []string {
	r := s.record
	var state, network string
	if t.Reconnected.Entries != nil {
		state = "Slow replica (simulated): reconnected before Redis 8.12; always on Valkey 8.1+."
	}
	if latencytext.CommonRTT(r.Plan, t.Job.Network) == "" {
		network = text.Capitalize(latencytext.Network(r.Plan, t.Job.Network))
	}
	return []string{
		text.JoinNonEmpty(" ", state, confidenceNote(body), latencytext.BriefNoise(r)),
		text.JoinNonEmpty(" · ", network, latencytext.BriefServers(r), latencytext.LinkOf(r).Label),
	}
}

// confidenceNote explains the error bars, or returns "" if there are none.
func confidenceNote(body chart.Rows) string {
	for _, column := range body.Columns {
		if slices.ContainsFunc(slices.Concat(column.Cells...), chart.Bar.HasErrorBar) {
			return "Lines: 95 % confidence."
		}
	}
	return ""
}

// lessons says what each path gives up that is the cheaper form of another one in the comparison.
func (s *runPlotter) lessons(c latency.Comparison) (sentences []string) {
	for _, e := range c.Subjects() {
		label := s.label(e)
		label.Usual.Pool = s.record.Plan.Form(e.Name()).Pool
		usual := func(other *latency.Entry) bool { return s.record.Plan.Form(other.Name()) == label.Usual }
		if label.Saves != "" && (s.hasJob() || label.Usual.Guard == "") && slices.ContainsFunc(c.Entries, usual) {
			sentences = append(sentences,
				fmt.Sprintf("%s saves %s, but %s.", text.Capitalize(label.Phrase()), label.Saves, label.GivesUp))
		}
	}
	return sentences
}

// overloads returns a warning about the paths that are overloaded or failing, or "".
func (s *runPlotter) overloads(t latency.Table) string {
	const maxNamed = 2
	var clauses []string
	for _, e := range rowPaths(t.Acquire, t.Job) {
		problem := analysis.ProblemOf(*e, latency.SpanAcquire)
		if job := t.Job.Find(e.Name()); !problem.IsResult() && job != nil && job.Measures(latency.SpanJob) {
			problem = analysis.ProblemOf(*job, latency.SpanJob)
		}
		if problem.IsResult() {
			clauses = append(clauses, s.label(e).Phrase()+" is "+latencytext.ProblemWord(problem))
		}
	}
	switch {
	case clauses == nil:
		return ""
	case len(clauses) > maxNamed:
		return units.Count(len(clauses), "path") + " are overloaded or failing"
	}
	return text.Capitalize(text.List(clauses, "and"))
}
