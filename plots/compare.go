package plots

import (
	"image/color"
	"slices"
	"strings"

	"lockcost/plots/internal/chart"
	"lockcost/plots/latencytext"
	"lockcost/plots/text"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
)

// runColors has the color of each of several runs. The first, with which the others are compared, is gray.
var runColors = [latencytext.MaxRuns]color.Color{chart.Gray, chart.SkyBlue, chart.Orange, chart.Green}

// comparePage draws several runs in one figure, in which each path has a bar for each run.
func comparePage(runs latencytext.Runs) chart.Page {
	body, plotters := chart.Rows{}, withSharedSLOs(runs.Records)
	for _, m := range runs.Matches {
		label, names := runs.Label(m)
		i := slices.IndexFunc(m.Runs, func(run analysis.Measurement) bool { return run.Path != nil })
		detail := text.JoinNonEmpty(", ", label.Beside(names), plotters[i].scope(m.Runs[i].Path))
		if m.Reconnected {
			label.Name += ", " + latencytext.AfterReconnection
		}
		body.Rows = append(body.Rows, chart.Row{Name: label.Name, Detail: detail})
	}
	for i, measure := range runs.Measures() {
		column := chart.Column{Title: measure.Title + " (ms)", Wide: i == 0}
		if !measure.Added {
			column.Limits = plotters[0].limits(series{metric: measure.Metric, at: results.P99})
		}
		for _, m := range runs.Matches {
			column.Cells = append(column.Cells, compareBars(plotters, runs.Tags, measure, m))
		}
		body.Columns = append(body.Columns, column)
	}
	return chart.Page{
		Title:   "What changes: " + runs.Tags[0] + " → " + text.List(runs.Tags[1:], "or"),
		Warning: strings.Join(runs.Warnings(), " "), Caption: append(runs.Key(), runs.Conditions()), Body: body, Slide: true,
		Notes: []string{text.JoinNonEmpty(" ", confidenceNote(body), strings.Join(runs.Notes(), " "))},
	}
}

// compareBars returns the bar of each run for one path.
func compareBars(runs []*runPlotter, tags []string, measure latencytext.Measure, m analysis.Match) (bars []chart.Bar) {
	if measure.Metric == latency.SpanJob && !measure.Applies(m) { // the first column has the tags
		return nil
	}
	draw := series.total
	if measure.Added {
		draw = series.added
	}
	for i, run := range m.Runs {
		bar := chart.Bar{Text: notMeasured}
		if run.Path != nil {
			v := series{Comparison: run.In(measure.Metric), metric: measure.Metric, at: results.P99}
			bar = runs[i].bar(v, run.Path, runs[i].judged(draw))
		}
		if bar.Fill != nil {
			bar.Fill = runColors[i]
		}
		bar.Tag = tags[i]
		bar.Remark.Text, bar.Remark.Strong = measure.Change(m, i)
		bars = append(bars, bar)
	}
	return bars
}

// withSharedSLOs returns a plotter for each run, with only the SLOs that all have. A run that was not judged by an SLO
// would otherwise seem to meet it.
func withSharedSLOs(records []*latency.Record) (all []*runPlotter) {
	notShared := func(c latency.SLOCheck) bool {
		return slices.ContainsFunc(records, func(r *latency.Record) bool {
			return !slices.ContainsFunc(r.SLOChecks, func(other latency.SLOCheck) bool { return other.SLO == c.SLO })
		})
	}
	for _, r := range records {
		own := *r
		own.SLOChecks = slices.DeleteFunc(slices.Clone(r.SLOChecks), notShared)
		all = append(all, &runPlotter{record: &own})
	}
	return all
}
