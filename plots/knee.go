package plots

import (
	"slices"

	"lockcost/plots/internal/chart"
	"lockcost/plots/text"
	"lockcost/results"
	"lockcost/results/units"
)

const kneeCaption = "Each dot is a rate that was tried; hollow if it missed the SLO (dotted line) or was not " +
	"sustained. Vertical lines: the range of the limit."

// knees draws the percentile of each SLO by rate, with a panel for each limit.
func (s sweepPlotter) knees() (all []chart.Page) {
	const perPage = 8
	for _, slo := range s.record.Search.SLOs {
		limits := slices.DeleteFunc(slices.Clone(s.record.Limits), func(l results.Limit) bool { return l.SLO != slo })
		slices.SortStableFunc(limits, func(a, b results.Limit) int { // a path's lock and job side by side
			return slices.Index(s.record.Plan.Paths, a.Name()) - slices.Index(s.record.Plan.Paths, b.Name())
		})
		var panels []chart.Panel
		for _, l := range limits {
			panels = append(panels, s.kneePanel(l))
		}
		ys := yValues(panels)
		for i := range panels {
			panels[i].Y = chart.Log(slo.Percentile.Title(), chart.Duration, ys...)
		}
		var sloPages []chart.Page
		for part := range slices.Chunk(panels, perPage) {
			sloPages = append(sloPages, s.page("Highest sustained rate with "+slo.Title(), kneeCaption,
				chart.Panels{Panels: part, Columns: min(2, len(part))}))
		}
		all = append(all, numbered(sloPages)...)
	}
	return all
}

func (s sweepPlotter) kneePanel(l results.Limit) chart.Panel {
	steps := chart.Line{Stroke: s.styles[l.Name()].stroke(1.5), Dots: true}
	slo := chart.Line{Stroke: chart.Stroke(1.1, chart.Black, 1.5, 2)}
	var rates []float64
	for _, step := range l.Steps {
		rates = append(rates, step.RatePerS)
		steps.Points = append(steps.Points, chart.Point{X: step.RatePerS, Y: orNaN(step.ValueNS),
			Hollow: step.Outcome != results.StepPassed})
		slo.Points = append(slo.Points, chart.Point{X: step.RatePerS, Y: float64(l.SLO.LimitNS)})
	}
	panel := chart.Panel{
		Title: l.Label() + ", " + l.Effect.Title(), Detail: text.Limit(l), MinHeight: 100,
		Lines: []chart.Line{slo, steps}, X: chart.Log("operations per second", units.Rate, rates...),
	}
	for _, end := range []*float64{l.LowPerS, l.HighPerS} {
		if end != nil {
			panel.Marks = append(panel.Marks, chart.Mark{At: *end})
		}
	}
	return panel
}
