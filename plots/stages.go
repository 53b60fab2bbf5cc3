package plots

import (
	"image/color"
	"math"
	"slices"

	"lockcost/plots/internal/chart"
	"lockcost/results"
	"lockcost/results/units"
)

// stages draws the latency breakdown. It uses means because percentiles do not add up.
func (s *runPlotter) stages() chart.Page {
	parts := []part{{"acquire", chart.Blue}, {"effect", chart.Yellow}, {"release", chart.Orange},
		{"other", chart.LightGray}}
	rows, paths := s.rows(func(p results.Path) bool { return skipReason(p) == "" })
	var means [][]float64
	for _, p := range paths {
		means = append(means, stageMeans(p))
	}
	caption := "The mean time of each stage, over all runs."
	if slices.ContainsFunc(means, func(row []float64) bool { return row[3] > 0 }) {
		caption += " Other: time outside these stages, such as --hold."
	}
	return s.page("Latency breakdown", caption, stacked("mean time", parts, rows, means))
}

// stageMeans returns the mean times of acquire, effect and release, and the rest of
// the whole job, in nanoseconds. A tiny rest becomes 0.
func stageMeans(p results.Path) []float64 {
	runs := p.Usable()
	means := make([]float64, 4)
	means[3] = meanOf(runs, results.SpanJob)
	for i, span := range []results.SpanName{results.SpanAcquire, results.SpanEffect, results.SpanRelease} {
		if span == results.SpanEffect || !p.Lockless() {
			means[i] = meanOf(runs, span)
			means[3] -= means[i]
		}
	}
	if means[3] < 0.05*meanOf(runs, results.SpanJob) {
		means[3] = 0
	}
	return means
}

// meanOf returns the mean of a span over all samples of the runs, in nanoseconds.
func meanOf(runs []results.Run, name results.SpanName) float64 {
	var sum, n float64
	for _, run := range runs {
		span := run.Spans[name]
		sum += float64(span.MeanNS) * float64(span.Count)
		n += float64(span.Count)
	}
	return sum / max(n, 1)
}

// part is one part of the bars, with its name and color.
type part struct {
	title string
	fill  color.Color
}

// stacked returns a bar chart, with the length of each part and the sum beside the
// bars. It omits parts that no row has. An unknown length is NaN.
func stacked(title string, parts []part, rows []chart.Row, lengths [][]float64) chart.Rows {
	all := chart.Rows{Columns: []chart.Column{{Kind: chart.Bars, Title: title}}, Rows: rows, Dense: len(rows) > slideRows}
	var shown []int
	for at, p := range parts {
		if slices.ContainsFunc(lengths, func(row []float64) bool { return row[at] != 0 }) {
			shown = append(shown, at)
			all.Columns = append(all.Columns, chart.Column{Title: p.title, Fill: p.fill})
		}
	}
	all.Columns = append(all.Columns, chart.Column{Title: "total"})
	for i := range rows {
		bar := chart.Cell{}
		var numbers []chart.Cell
		total, prefix := 0.0, ""
		for _, at := range shown {
			length := lengths[i][at]
			text := "–"
			switch {
			case math.IsNaN(length):
				text, prefix = "?", "≥ "
			case length > 0:
				text = units.Duration(int64(length))
				bar.Parts = append(bar.Parts, chart.Part{Length: length, Fill: parts[at].fill})
				total += length
			}
			numbers = append(numbers, chart.Cell{Text: text})
		}
		numbers = append(numbers, chart.Cell{Text: prefix + units.Duration(int64(total))})
		rows[i].Cells = append(append([]chart.Cell{bar}, numbers...), rows[i].Cells...)
	}
	return all
}
