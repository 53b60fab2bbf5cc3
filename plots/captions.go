package plots

import (
	"fmt"
	"slices"

	"lockcost/plots/latencytext"
	"lockcost/plots/text"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/results/stats"
	"lockcost/results/units"
)

// label returns the label of a path. One with a pool of its own keeps its name, which says so.
func (s *runPlotter) label(e *latency.Entry) text.Label {
	form := s.record.Plan.Form(e.Name())
	if form.Pool != "" {
		return text.Label{Name: e.Name()}
	}
	return text.LabelOf(e.Name(), form, s.record.Plan.Wait())
}

// question returns the title of the first slide, with the rates and the RTT.
func (s *runPlotter) question(t latency.Table) string {
	conditions := []string{units.Rate(t.Acquire.RatePerS) + " locks/s"}
	if s.hasJob() && t.Job.JobRate() < t.Acquire.RatePerS {
		conditions = append(conditions, units.Rate(t.Job.JobRate())+" jobs/s")
	}
	if rtt := commonRTT(s.record.Plan, t.Job.Network); rtt != "" {
		conditions = append(conditions, rtt)
	}
	return "What each remedy costs at " + text.List(conditions, "and")
}

// commonRTT names a network in a few words, or returns "" if its links differ.
func commonRTT(plan latency.Plan, n results.Network) string {
	same := n.ClientRTTNS == n.ReplicaRTTNS && (n.LedgerRTTNS == n.ClientRTTNS || plan.Effect != latency.EffectCharge)
	if !same || plan.External() || n.ClientRTTNS == 0 {
		return ""
	}
	return fmt.Sprintf("%g ms simulated RTT", float64(n.ClientRTTNS)/1e6)
}

// footnotes returns the two lines below the first slide. The second slide has the conditions in full.
func (s *runPlotter) footnotes(t latency.Table) []string {
	r := s.record
	var state, lines, network string
	if t.Job.Rounds() >= stats.MinRounds {
		lines = "Lines: 95 % confidence."
	}
	if t.Reconnected.Entries != nil {
		state = "Slow replica (simulated): reconnected before Redis 8.12; always on Valkey 8.1+."
	}
	if commonRTT(r.Plan, t.Job.Network) == "" {
		network = text.Capitalize(latencytext.Network(r.Plan, t.Job.Network))
	}
	return []string{
		text.JoinNonEmpty(" ", state, lines, latencytext.BriefNoise(r)),
		text.JoinNonEmpty(" · ", network, latencytext.BriefServers(r), latencytext.LinkOf(r).Label),
	}
}

// lessons says what each path gives up that is the cheaper form of another one in the comparison.
func (s *runPlotter) lessons(c latency.Comparison) (sentences []string) {
	for _, e := range c.Subjects() {
		label := s.label(e)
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
