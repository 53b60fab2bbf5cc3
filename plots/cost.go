package plots

import (
	"slices"

	"lockcost/plots/internal/chart"
	"lockcost/plots/text"
	"lockcost/results"
	"lockcost/results/analysis"
)

// cost draws a panel of bars for each network: the acquire's P50 and P99, and the job's P50.
func (s *runPlotter) cost() chart.Page {
	var panels chart.Stack
	var networks []results.Network
	for _, c := range s.comparisons {
		if !slices.Contains(networks, c.Network) {
			networks = append(networks, c.Network)
			panels = append(panels, s.costPanel(c))
		}
	}
	page := s.page("What each remedy costs", "", panels)
	caption := "ping: a PING in place of the lock."
	if s.hasJob() {
		caption += " Job: P50, divided in the proportions of its stages' medians; " +
			"± is a difference from " + text.BaselineName(s.record) + " with its 95 % confidence interval."
	}
	page.Notes = slices.Concat([]string{caption}, page.Notes)
	return page
}

// costPanel draws all comparisons on the network of first, on the same axes.
func (s *runPlotter) costPanel(first results.Comparison) chart.Titled {
	body := chart.Rows{Columns: []chart.Column{
		{Title: "acquire P50"}, {Title: "acquire P99"},
	}}
	if s.hasJob() {
		body.Columns = append(body.Columns, chart.Column{Title: "job P50", Weight: 2.3, Legend: s.stages()})
	}
	for _, c := range s.comparisons {
		if c.Network != first.Network {
			continue
		}
		for i, p := range c.Paths {
			row := rowOf(*p)
			if i == 0 && c.Conditions != first.Conditions {
				row.Heading = text.Conditions(s.record.Plan, c.Conditions)
			}
			if row.Placeholder = skipReason(*p); row.Placeholder == "" {
				row.Cells = []chart.Cell{s.acquireBar(*p, results.P50), s.acquireBar(*p, results.P99), s.jobBar(*p)}
			}
			body.Rows = append(body.Rows, row)
		}
	}
	return chart.Titled{Title: text.Conditions(s.record.Plan, first.Conditions), Body: body}
}

func (s *runPlotter) acquireBar(p results.Path, at results.Percentile) chart.Cell {
	if !p.Measures(results.SpanAcquire) {
		return chart.Cell{}
	}
	if w := warning(p, results.SpanAcquire); w != "" {
		return chart.Cell{Text: w}
	}
	latency := p.Summary[results.SpanAcquire][at]
	bar := chart.Part{Length: float64(latency.ValueNS), Fill: chart.Blue}
	return chart.Cell{Text: text.Latency(latency), Parts: []chart.Part{bar}}
}

// stages returns the parts of a job, without lengths. A hold is the fourth.
func (s *runPlotter) stages() []chart.Part {
	parts := []chart.Part{
		{Name: "lock", Fill: chart.Blue}, {Name: "ledger", Fill: chart.Yellow}, {Name: "release", Fill: chart.SkyBlue},
	}
	if s.record.Plan.HoldNS > 0 {
		parts = append(parts, chart.Part{Name: "hold", Fill: chart.LightGray})
	}
	return parts
}

// jobBar is as long as the job's P50. Medians do not add up, so those of the stages only
// set the proportions.
func (s *runPlotter) jobBar(p results.Path) chart.Cell {
	if !p.Measures(results.SpanJob) {
		return chart.Cell{}
	}
	if w := warning(p, results.SpanJob); w != "" {
		return chart.Cell{Text: w}
	}
	latency := p.Summary[results.SpanJob][results.P50]
	cell := chart.Cell{Text: text.Latency(latency), Parts: s.stages()}
	if cost := p.Cost[results.SpanJob][results.P50]; cost.MarginNS != nil {
		cell.Text = text.Cost(cost)
	}
	var medians []int64
	for _, span := range []results.SpanName{results.SpanAcquire, results.SpanEffect, results.SpanRelease} {
		medians = append(medians, analysis.Typical(p.Usable(), span, results.P50))
	}
	medians = append(medians, s.record.Plan.HoldNS)
	sum := max(medians[0]+medians[1]+medians[2]+medians[3], 1)
	for i := range cell.Parts {
		cell.Parts[i].Length = float64(latency.ValueNS) * float64(medians[i]) / float64(sum)
	}
	return cell
}
