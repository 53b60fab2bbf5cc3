package plots

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"lockcost/plots/internal/chart"
	"lockcost/plots/latencytext"
	"lockcost/plots/text"
	"lockcost/results"
	"lockcost/results/latency"
)

// wait plots the P99 of the wait for a hot key against the key's utilization, with a panel for each network.
func (s *runPlotter) wait() chart.Page {
	var networks []latency.Conditions
	for _, c := range s.comparisons {
		c.RatePerS = 0
		if !slices.Contains(networks, c.Conditions) {
			networks = append(networks, c.Conditions)
		}
	}
	var panels chart.Panels
	for _, network := range networks {
		panels = append(panels, s.waitPanel(network))
	}
	page := s.page("How long does a job wait for a hot key?",
		"The ideal queue is FIFO with instant hand-over, and has the arrivals and hold times of "+
			latencytext.BaselineName(s.record)+
			". A hollow dot is a lower bound, because over 1 % of the jobs gave up.", panels)
	marked := func(c latency.SLOCheck) bool {
		return c.SLO.Span == latency.SpanAcquire && c.SLO.Percentile == results.P99
	}
	page.Warning = text.JoinNonEmpty(". ", page.Warning, latencytext.UnmarkedMisses(s.record, marked))
	// No wait is left out, so of the usual note about noise only the warning applies.
	page.Notes = text.NonEmpty([]string{
		symbolNote(panels, chart.Cross), latencytext.Problems(s.record), latencytext.Disturbed(s.record),
		latencytext.IntentNote(s.record),
	})
	return page
}

func (s *runPlotter) waitPanel(network latency.Conditions) chart.Panel {
	lines := []chart.Line{{Name: "ideal queue", Stroke: chart.Stroke(3, chart.Gray)}}
	utilizations := []float64{0}
	add := func(line int, utilization float64, p99 latency.Latency, missed bool) {
		point := chart.Point{X: utilization, Y: math.NaN()}
		if p99.LowerBound {
			point.Symbol = chart.Ring
		} else if missed {
			point.Symbol = chart.Cross
		}
		if p99.ValueNS > 0 {
			point.Y = float64(p99.ValueNS)
		}
		points := append(lines[line].Points, point)
		slices.SortFunc(points, func(a, b chart.Point) int { return cmp.Compare(a.X, b.X) })
		lines[line].Points, utilizations = points, append(utilizations, utilization)
	}
	styles := stylesOf(s.record.Entries)
	for _, e := range s.record.Entries {
		h, missed := e.HotKey, s.outcome(&e, latency.SpanAcquire, results.P99) == latency.SLOMissed
		e.RatePerS = 0
		if h == nil || e.Conditions != network {
			continue
		}
		label := s.label(&e)
		line := chart.Line{Name: label.Name, Detail: label.Beside(e.Name()), Stroke: styles[e.Name()].stroke(1.5), Dots: true}
		i := slices.IndexFunc(lines, func(l chart.Line) bool { return l.Name == line.Name && l.Detail == line.Detail })
		if i < 0 {
			i, lines = len(lines), append(lines, line)
		}
		add(i, h.Utilization, h.Wait[results.P99], missed)
		if i == 1 {
			add(0, h.Utilization, h.Ideal[results.P99], false)
		}
	}
	for _, limit := range s.limits(series{metric: latency.SpanAcquire, at: results.P99}) {
		lines = append(lines, sloLine(limit.Value, 0, slices.Max(utilizations)))
	}
	percent := func(ratio float64) string { return fmt.Sprintf("%.0f %%", 100*ratio) }
	title := latencytext.Network(s.record.Plan, network.Network)
	if network.LedgerSync {
		title += ", commits synced"
	}
	return chart.Panel{
		Title: title, Lines: lines, MinHeight: 240,
		X: chart.Linear("utilization of the key", percent, utilizations...),
		Y: chart.Log("wait P99", chart.Duration, chart.YValues(lines...)...),
	}
}
