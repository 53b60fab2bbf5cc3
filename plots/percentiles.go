package plots

import (
	"lockcost/plots/internal/chart"
	"lockcost/results"
)

// percentiles draws the latency distributions of the acquire and of the job.
func (s *runPlotter) percentiles() []chart.Page {
	all := []chart.Page{s.distribution("Acquire latency by percentile", results.SpanAcquire)}
	if s.hasJob() {
		all = append(all, s.distribution("Job latency by percentile", results.SpanJob))
	}
	return all
}

func (s *runPlotter) distribution(title string, span results.SpanName) chart.Page {
	end := 0.5
	panels := s.panels(span, func(ser series) []chart.Point {
		curve := ser.curves[span]
		if len(curve) == 0 || !s.record.Reports(*ser.path, span) {
			return nil
		}
		end = max(end, curve[len(curve)-1].X)
		return curve
	})
	ys := yValues(panels)
	for i := range panels {
		panels[i].MinHeight = 130
		panels[i].X = chart.Percentiles(end)
		panels[i].Y = chart.Log("latency", chart.Duration, ys...)
	}
	return s.page(title, "A tail that the control ping has too is not the lock's.", chart.Panels{Panels: panels})
}
