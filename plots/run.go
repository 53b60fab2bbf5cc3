package plots

import (
	"cmp"
	"slices"
	"strings"

	"lockcost/plots/internal/chart"
	"lockcost/plots/text"
	"lockcost/results"
	"lockcost/results/analysis"
	"lockcost/results/units"
)

// runPlotter draws the figures of a summarized run.
type runPlotter struct {
	record      *results.Record
	comparisons []results.Comparison
}

func runFigures(r *results.Record) []figure {
	s := &runPlotter{r, results.Comparisons(r.Paths)}
	if r.Plan.Keys > 0 {
		return pages("wait", s.wait())
	}
	return append(pages("cost", s.cost()), pages("percentiles", s.percentiles()...)...)
}

// page returns a page with the text that all figures of a run share.
func (s *runPlotter) page(title, caption string, body chart.Body) chart.Page {
	banner := text.JoinNonEmpty(". ", text.Anomalies(s.record.Anomalies), interrupted(s.record.Interrupted))
	page := chart.Page{Title: title, Warning: banner, Caption: []string{text.Headline(s.record)}, Body: body}
	if note := cmp.Or(text.Disturbed(s.record), text.Excluded(s.record)); note != "" {
		page.Notes = []string{note}
	}
	if caption != "" {
		page.Caption = append(page.Caption, caption)
	}
	return page
}

// hasJob reports whether the run measured the whole job, not only the lock.
func (s *runPlotter) hasJob() bool { return s.record.Plan.Effect == results.EffectCharge }

// warning returns the label for a metric of a path that cannot be trusted, or "" if it can. The text summary gives
// the reason.
func warning(p results.Path, metric results.SpanName) string {
	if p.Control || analysis.ProblemOf(p, metric) == nil {
		return ""
	}
	return strings.ToUpper(text.ProblemWord(analysis.ProblemOf(p, metric)))
}

// rowOf returns a row with the name of a path.
func rowOf(p results.Path) chart.Row {
	row := chart.Row{Name: p.Path, Detail: optionsOf(p)}
	if p.IsClient() {
		row.Detail = text.JoinNonEmpty(", ", row.Detail, "includes IPC")
	}
	return row
}

// optionsOf returns a path's options, in a fixed order.
func optionsOf(p results.Path) string {
	_, options, _ := strings.Cut(p.Name(), ":")
	return strings.ReplaceAll(options, ":", ", ")
}

// skipReason explains why a path has nothing to draw, or returns "".
func skipReason(p results.Path) string {
	o := analysis.CountOutcomes(&p)
	switch {
	case slices.ContainsFunc(p.Usable(), func(run results.Run) bool { return run.Granted > 0 }):
		return ""
	case len(p.Usable()) == 0:
		return text.Explain(analysis.ProblemOf(p, results.SpanJob))
	}
	return text.JoinNonEmpty(": ", "no grant in "+units.Count(int(o.Offered), "operation"), o.Kinds())
}
