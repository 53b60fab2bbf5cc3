package plots

import (
	"math"
	"slices"

	"lockcost/plots/internal/chart"
	"lockcost/plots/text"
	"lockcost/results"
	"lockcost/results/units"
)

const kneeCaption = "Each dot is a rate that was tried. It is hollow if it missed the SLO (dotted line) or was " +
	"not sustained. The limit lies between the vertical lines."

// sweepFigures plots the percentile of each SLO against the rate, with a panel for each results.Limit.
func sweepFigures(r *results.Capacity) []figure {
	machine := r.Environment.Topology
	if cpus := r.Environment.CPUs; cpus > 0 {
		machine = text.JoinNonEmpty(" · ", machine, units.Count(cpus, "CPU"))
	}
	page := func(title, caption string, body chart.Panels) chart.Page {
		return chart.Page{Title: title, Warning: interrupted(r.Interrupted), Caption: []string{machine, caption}, Body: body}
	}
	var paths []results.Path
	for _, p := range r.Points {
		paths = append(paths, p.Path)
	}
	styles := stylesOf(paths)
	var all []chart.Page
	const perPage = 8
	for _, slo := range r.Search.SLOs {
		limits := slices.DeleteFunc(slices.Clone(r.Limits), func(l results.Limit) bool { return l.SLO != slo })
		slices.SortStableFunc(limits, func(a, b results.Limit) int { // a path's lock and job side by side
			return slices.Index(r.Plan.Paths, a.Name()) - slices.Index(r.Plan.Paths, b.Name())
		})
		var panels []chart.Panel
		for _, l := range limits {
			panels = append(panels, kneePanel(l, styles[l.Name()]))
		}
		ys := yValues(panels)
		for i := range panels {
			panels[i].Y = chart.Log(slo.Percentile.Title(), chart.Duration, ys...)
		}
		var sloPages []chart.Page
		for part := range slices.Chunk(panels, perPage) {
			sloPages = append(sloPages, page("Highest sustained rate with "+slo.Title(), kneeCaption,
				chart.Panels{Panels: part, Columns: min(2, len(part))}))
		}
		all = append(all, numbered(sloPages)...)
	}
	if all == nil {
		return pages("knee", page("Highest sustained rate", "Nothing was measured yet.", chart.Panels{}))
	}
	return pages("knee", all...)
}

func kneePanel(l results.Limit, s style) chart.Panel {
	steps := chart.Line{Stroke: s.stroke(1.5), Dots: true}
	slo := chart.Line{Stroke: chart.Stroke(1.1, chart.Black, 1.5, 2)}
	var rates []float64
	for _, step := range l.Steps {
		rates = append(rates, step.RatePerS)
		point := chart.Point{X: step.RatePerS, Y: math.NaN(), Hollow: !step.Passed()}
		if step.ValueNS > 0 && step.ValueNS < results.Never {
			point.Y = float64(step.ValueNS)
		}
		steps.Points = append(steps.Points, point)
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
