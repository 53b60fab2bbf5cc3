package plots

import (
	"slices"

	"lockcost/plots/internal/chart"
	"lockcost/results"
	"lockcost/results/units"
)

// timeseries draws each path's acquire P99 over time, and its failures if it had any.
func (s *runPlotter) timeseries() chart.Page {
	panels := s.panels(results.SpanAcquire, func(ser series) []chart.Point { return ser.p99 })
	ys := yValues(panels)
	for i := range panels {
		panels[i].Y = chart.Log("P99", chart.Duration, ys...)
	}
	failing := results.SpanAcquire
	if s.hasJob() {
		failing = results.SpanJob
	}
	for _, panel := range s.panels(failing, func(ser series) []chart.Point { return ser.failed }) {
		panel.Y = chart.Linear("errors so far", units.Rate, chart.YValues(panel.Lines...)...)
		panels = append(panels, panel)
	}
	end := 0.0
	for _, ser := range s.series {
		for _, point := range slices.Concat(ser.p99, ser.failed) {
			end = max(end, point.X)
		}
	}
	for i := range panels {
		panels[i].MinHeight = 90
		panels[i].X = chart.Linear("seconds since the first round", chart.Number, end)
	}
	return s.page("Acquire P99 over time", "Each point merges as many intervals as a P99 needs.",
		chart.Panels{Panels: panels})
}
