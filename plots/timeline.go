package plots

import (
	"math"
	"slices"

	"gonum.org/v1/plot/vg/draw"

	"lockcost/plots/internal/chart"
	"lockcost/plots/text"
	"lockcost/results/safety"
	"lockcost/results/units"
)

const timelineCaption = "Lines are means of all trials in 100 ms buckets, and times are medians. Gray marks the " +
	"time without grants. “Held” means that another client had the lock."

// timelines draws for each path how grants stop and start again.
func timelines(r *safety.Failover) (all []chart.Page) {
	const perPage = 5
	for _, part := range chunks(withTimelines(r), perPage) {
		var panels chart.Panels
		for _, s := range part {
			panels = append(panels, timelinePanel(s))
		}
		panels[len(panels)-1].X.Title = "seconds from the fault"
		all = append(all, failoverPage(r, "Locks granted around the fault", timelineCaption, panels))
	}
	return numbered(all)
}

// withTimelines picks for each path one scenario that has a timeline. It prefers crash-steady without a variant,
// and then any timed scenario.
func withTimelines(r *safety.Failover) (chosen []safety.Scenario) {
	rank := func(s safety.Scenario) int {
		switch {
		case s.ID() == safety.SteadyScenario:
			return 0
		case s.Timed:
			return 1
		}
		return 2
	}
	for _, row := range safety.Matrix(r) {
		var matches []safety.Scenario
		for _, s := range r.Scenarios {
			if s.PathLabel() == row.Path && len(s.Timeline) > 0 && s.Trials > s.Inconclusive {
				matches = append(matches, s)
			}
		}
		if len(matches) > 0 {
			chosen = append(chosen, slices.MinFunc(matches, func(a, b safety.Scenario) int { return rank(a) - rank(b) }))
		}
	}
	return chosen
}

func timelinePanel(s safety.Scenario) chart.Panel {
	const step = 0.1 // bucket width in seconds
	panel := chart.Panel{
		Title: text.OwnLabel(s.PathLabel()).Name, Detail: s.Label(), MinHeight: 62,
		Marks: []chart.Mark{{At: 0, Name: "fault", Detail: "0 s"}},
	}
	if write := s.Times[safety.FirstWrite]; write.N > 0 {
		panel.Marks = append(panel.Marks, chart.Mark{
			At: float64(write.MedianNS) / 1e9, Name: "first write", Detail: units.Duration(write.MedianNS),
		})
	}
	for _, bucket := range s.Timeline {
		if bucket.AtNS <= 0 { // the fault's own bucket may have grants that were in flight
			continue
		}
		if bucket.Granted > 0 {
			break
		}
		panel.ShadeTo = float64(bucket.AtNS)/1e9 + step
	}
	return withTimeline(panel, s.Timeline, step)
}

// withTimeline adds the lines and axes of a timeline to a panel with at least one mark. step
// is the bucket width in seconds.
func withTimeline(panel chart.Panel, timeline []safety.Bucket, step float64) chart.Panel {
	ends := []float64{panel.Marks[len(panel.Marks)-1].At}
	for _, bucket := range timeline {
		ends = append(ends, float64(bucket.AtNS)/1e9)
	}
	for _, outcome := range []struct {
		name   string
		stroke draw.LineStyle
		count  func(safety.Bucket) int64
	}{
		{"granted", chart.Stroke(1.8, chart.Blue), func(s safety.Bucket) int64 { return s.Granted }},
		{"held", chart.Stroke(1.1, chart.Orange, 4, 4), func(s safety.Bucket) int64 { return s.Held }},
		{"failed", chart.Stroke(1.4, chart.Vermillion, 1.5, 1.5), func(s safety.Bucket) int64 { return s.Failed }},
		{"lost later", chart.Stroke(1.6, chart.Black), func(s safety.Bucket) int64 { return s.Lost }},
	} {
		line, sum := chart.Line{Name: outcome.name, Stroke: outcome.stroke}, int64(0)
		for _, bucket := range timeline {
			rate := math.NaN()
			if bucket.Trials > 0 {
				rate = float64(outcome.count(bucket)) / float64(bucket.Trials) / step
			}
			line.Points = append(line.Points, chart.Point{X: float64(bucket.AtNS)/1e9 + step/2, Y: rate})
			sum += outcome.count(bucket)
		}
		if sum > 0 {
			panel.Lines = append(panel.Lines, line)
		}
	}
	panel.X = chart.Linear("", chart.Number, ends...)
	panel.Y = chart.Linear("per second", units.Rate, chart.YValues(panel.Lines...)...)
	return panel
}
