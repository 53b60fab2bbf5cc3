package page

import (
	"bytes"
	"html/template"

	"lockcost/plots/internal/chart"
	"lockcost/results"
	"lockcost/results/analysis"
	"lockcost/results/units"
)

// barChart is the chart of the first screen. The template draws it, so that it fits any width.
type barChart struct {
	Title   string
	HasSlow bool
	Bars    []bar
}

// bar is the yearly count of one kind of event. Its lengths are in percent of the longest.
type bar struct {
	Name, Label             string
	Slow, Other, Low, Range float64
}

func (r review) chart() barChart {
	c := barChart{Title: capitalize(r.victims()) + " " + r.twice() + " in a year"}
	longest := 0.0
	for _, candidate := range r.Compared() {
		for _, risk := range candidate.Risks {
			longest = max(longest, analysis.Yearly(risk).High)
		}
	}
	for _, candidate := range r.Compared() {
		for _, risk := range candidate.Risks {
			b := bar{Name: capitalize(r.name(candidate)) + ": " + times(risk.PerYear, risk.Class)}
			switch year := analysis.Yearly(risk); {
			case risk.Trials == 0:
				b.Label = "not measured"
			case risk.Harmful == 0:
				b.Label = "none in " + units.Count(risk.Trials, "trial")
			case year.High == 0:
				b.Label = "0"
			default:
				b.Label = amount(year.Mean) + " (" + between(year.Low, year.High) + ")"
				b.Slow = 100 * risk.PerYear * risk.Slow() / longest
				b.Other = max(0, 100*year.Mean/longest-b.Slow)
				b.Low, b.Range = 100*year.Low/longest, 100*(year.High-year.Low)/longest
				c.HasSlow = c.HasSlow || b.Slow > 0
			}
			c.Bars = append(c.Bars, b)
		}
	}
	return c
}

// percentiles draws the latency by percentile, as SVG within HTML.
func (r review) percentiles() (template.HTML, error) {
	var panels []chart.Panel
	for _, span := range results.Metrics {
		panel := chart.Panel{Title: metrics[span] + ", by percentile", MinHeight: 90}
		end := 0.5
		for _, c := range r.Compared() {
			line := chart.Line{Name: r.name(c), Stroke: chart.Stroke(1.7, chart.Vermillion)}
			if c == r.after {
				line.Stroke = chart.Stroke(1.7, chart.Blue, 7, 2.5)
			}
			for step, ns := range c.Latency[span].CurveNS {
				q := chart.Quantile(float64(step) / analysis.CurveSteps)
				line.Points, end = append(line.Points, chart.Point{X: q, Y: float64(ns)}), max(end, q)
			}
			if line.Points != nil {
				panel.Lines = append(panel.Lines, line)
			}
		}
		panel.X, panel.Y = chart.Percentiles(end), chart.Linear("latency", chart.Duration, chart.YValues(panel.Lines...)...)
		panels = append(panels, panel)
	}
	svg, err := chart.Page{Title: "Latency by percentile", Body: chart.Panels{Panels: panels}}.BodySVG()
	if err != nil {
		return "", err
	}
	return template.HTML(svg[bytes.Index(svg, []byte("<svg")):]), nil // without the XML header
}
