package plots

import (
	"fmt"
	"slices"

	"lockcost/plots/internal/chart"
	"lockcost/results"
	"lockcost/results/analysis"
	"lockcost/results/text"
	"lockcost/results/units"
)

// roundTrips draws latency by RTT, with a page for each hop that was varied.
func (s sweepPlotter) roundTrips() (all []chart.Page) {
	for _, series := range s.record.Series {
		panels := []chart.Panel{s.rttPanel(series, results.P50), s.rttPanel(series, results.P99)}
		panels = slices.DeleteFunc(panels, func(p chart.Panel) bool { return len(p.Lines) == 0 })
		if len(panels) > 0 {
			title := fmt.Sprintf("Latency of the %s by %s RTT, at %s/s",
				series.Span(), series.Hop.Peer(), units.Rate(s.record.Plan.RatePerS))
			all = append(all, s.page(title, "With a least-squares fit of P50. "+
				"Hollow dots are inconclusive.", chart.Panels{Panels: panels}))
		}
	}
	return all
}

func (s sweepPlotter) rttPanel(series results.Series, at results.Percentile) chart.Panel {
	panel := chart.Panel{Title: at.Title(), MinHeight: 150}
	var rtts []float64
	for _, t := range analysis.Trends(series) {
		line := chart.Line{Name: t.Name, Stroke: s.styles[t.Name].stroke(1.3), Dots: true}
		if t.Fit != nil && at == results.P50 {
			line.Detail = text.Fit(*t.Fit)
		}
		for _, p := range t.Paths {
			if l, ok := p.Summary[series.Span()][at]; ok {
				rtt := float64(p.RTT(series.Hop))
				rtts = append(rtts, rtt)
				line.Points = append(line.Points, chart.Point{X: rtt, Y: float64(l.ValueNS),
					Hollow: warning(p, series.Span()) != ""})
			}
		}
		if len(line.Points) > 0 {
			panel.Lines = append(panel.Lines, line)
		}
	}
	panel.X = chart.Linear(series.Hop.Peer()+" RTT", chart.Duration, rtts...)
	panel.Y = chart.Linear("latency", chart.Duration, chart.YValues(panel.Lines...)...)
	return panel
}
