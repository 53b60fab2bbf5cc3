package plots

import (
	"strings"

	"lockcost/plots/internal/chart"
	"lockcost/plots/latencytext"
	"lockcost/plots/text"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
)

// runPlotter draws the figures of a summarized run.
type runPlotter struct {
	record      *latency.Record
	comparisons []latency.Comparison
}

func runFigures(r *latency.Record) []figure {
	if r.Plan.Sweep != nil {
		return sweepFigures(r)
	}
	s := &runPlotter{r, latency.Comparisons(r.Entries)}
	if r.Plan.Keys > 0 {
		return pages("wait", s.wait())
	}
	return append(pages("cost", s.cost()...), pages("percentiles", s.percentiles()...)...)
}

// page returns a page with the text that all figures of a run share.
func (s *runPlotter) page(title, caption string, body chart.Body) chart.Page {
	banner := text.JoinNonEmpty(". ", latencytext.Anomalies(s.record.Anomalies), interrupted(s.record.Interrupted),
		strings.TrimSuffix(latencytext.Withheld(s.record), "."))
	page := chart.Page{Title: title, Warning: banner, Caption: []string{s.headline()}, Body: body}
	page.Notes = text.NonEmpty([]string{latencytext.Noise(s.record), latencytext.IntentNote(s.record)})
	if caption != "" {
		page.Caption = append(page.Caption, text.JoinNonEmpty(" ", latencytext.SimulatedNagle(s.record.Plan), caption))
	}
	return page
}

// headline names the conditions that all figures of a run share.
func (s *runPlotter) headline() string {
	return text.JoinNonEmpty(" · ", latencytext.Headline(s.record), latencytext.LinkOf(s.record).Label)
}

// hasJob reports whether the run measured the whole job, not only the lock.
func (s *runPlotter) hasJob() bool { return s.record.Plan.Effect == latency.EffectCharge }

// warning returns the label for a metric of a path that cannot be trusted, or "" if it can. The text summary gives
// the reason.
func warning(e latency.Entry, metric latency.SpanName) string {
	if e.Control || analysis.ProblemOf(e, metric) == nil {
		return ""
	}
	return strings.ToUpper(latencytext.ProblemWord(analysis.ProblemOf(e, metric)))
}
