package plots

import (
	"slices"

	"lockcost/plots/internal/chart"
	"lockcost/results"
	"lockcost/results/units"
)

// timeseries draws each path's acquire P99 over time, and its failures if it had any.
func (s *study) timeseries() chart.Page {
	panels := s.panels(func(one series) []chart.Point {
		if !s.record.Reports(*one.path, results.SpanAcquire) {
			return nil
		}
		return one.p99
	})
	heights := heightsOf(panels)
	for i := range panels {
		panels[i].Y = chart.Log("P99", chart.Duration, heights...)
	}
	for _, panel := range s.panels(func(one series) []chart.Point { return one.failed }) {
		panel.Y = chart.Linear("errors so far", units.Rate, chart.Heights(panel.Lines...)...)
		panels = append(panels, panel)
	}
	end := 0.0
	for _, one := range s.series {
		for _, point := range slices.Concat(one.p99, one.failed) {
			end = max(end, point.X)
		}
	}
	for i := range panels {
		panels[i].Tall = 90
		panels[i].X = chart.Linear("seconds since the first round", chart.Number, end)
	}
	return s.page("Acquire P99 over time", "Each point merges as many intervals as a P99 needs.", chart.Panels{Panels: panels})
}
