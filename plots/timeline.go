package plots

import (
	"math"
	"slices"

	"gonum.org/v1/plot/vg/draw"

	"lockcost/plots/internal/chart"
	"lockcost/results"
	"lockcost/results/units"
)

// failoverSteps are the timings that figures label, in their usual order.
var failoverSteps = []struct {
	timing results.Timing
	name   string
	stroke draw.LineStyle
}{
	{results.Detected, "detected", chart.Stroke(1.3, chart.Blue, 2, 2)},
	{results.Elected, "elected", chart.Stroke(1.3, chart.Vermillion, 7, 2.5)},
	{results.Promoted, "promoted", chart.Stroke(1.3, chart.Green, 8, 2, 2, 2)},
	{results.FirstWrite, "first write", chart.Stroke(1.3, chart.Orange, 4, 2)},
	{results.Announced, "announced", chart.Stroke(1.3, chart.Purple, 1, 3)},
	{results.FirstGrant, "first grant", chart.Stroke(1.8, chart.Black)},
}

const timelineCaption = "Mean of all trials in 100 ms buckets. Gray: outage. Markers are medians. " +
	"Held: another client had the lock."

// timeline draws for each path how grants stop and start again.
func (f failoverPlotter) timeline() (all []chart.Page) {
	const perPage = 5
	chosen := f.eachPath(func(s results.Scenario) bool { return len(s.Timeline) > 0 && s.Trials > s.Inconclusive })
	for _, part := range chunks(chosen, perPage) {
		var panels []chart.Panel
		for _, s := range part {
			panels = append(panels, f.timelinePanel(s))
		}
		panels[len(panels)-1].X.Title = "seconds from the fault"
		all = append(all, f.page("Locks granted around the fault", timelineCaption, chart.Panels{Panels: panels}))
	}
	return numbered(all)
}

func (f failoverPlotter) timelinePanel(s results.Scenario) chart.Panel {
	const step = 0.1 // bucket width in seconds
	panel := chart.Panel{
		Title: s.PathLabel(), Detail: f.record.Label(s), MinHeight: 62,
		Marks: []chart.Mark{{At: 0, Name: "fault", Detail: "0 s"}},
	}
	for _, m := range failoverSteps {
		if stat := s.Times[m.timing]; stat.N > 0 {
			at := float64(stat.MedianNS) / 1e9
			panel.Marks = append(panel.Marks, chart.Mark{At: at, Name: m.name, Detail: units.Duration(stat.MedianNS)})
			if m.timing == results.FirstGrant {
				panel.ShadeTo = at
			}
		}
	}
	if !slices.ContainsFunc(s.Timeline, func(bucket results.Bucket) bool {
		return bucket.AtNS > 0 &&
			bucket.Granted > 0
	}) {
		panel.ShadeTo = float64(s.Timeline[len(s.Timeline)-1].AtNS)/1e9 + step
	}
	return withTimeline(panel, s.Timeline, step)
}

// withTimeline adds the lines and axes of a timeline to a panel with at least one mark. step
// is the bucket width in seconds.
func withTimeline(panel chart.Panel, timeline []results.Bucket, step float64) chart.Panel {
	ends := []float64{panel.Marks[len(panel.Marks)-1].At}
	for _, bucket := range timeline {
		ends = append(ends, float64(bucket.AtNS)/1e9)
	}
	for _, outcome := range []struct {
		name   string
		stroke draw.LineStyle
		count  func(results.Bucket) int64
	}{
		{"granted", chart.Stroke(1.8, chart.Blue), func(s results.Bucket) int64 { return s.Granted }},
		{"held", chart.Stroke(1.1, chart.Orange, 4, 4), func(s results.Bucket) int64 { return s.Held }},
		{"failed", chart.Stroke(1.4, chart.Vermillion, 1.5, 1.5), func(s results.Bucket) int64 { return s.Failed }},
		{"lost later", chart.Stroke(1.6, chart.Black), func(s results.Bucket) int64 { return s.Lost }},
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
