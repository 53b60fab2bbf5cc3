package plots

import (
	"image/color"
	"slices"

	"lockcost/plots/internal/chart"
	"lockcost/plots/text"
	"lockcost/results"
	"lockcost/results/analysis"
	"lockcost/results/units"
)

// cost draws a panel of bars for each network: the P50 and P99 of the acquire and of the job.
func (s *runPlotter) cost() chart.Page {
	var panels chart.Stack
	for _, t := range results.Tables(s.record.Paths) {
		panels = append(panels, s.costPanel(t))
	}
	page := s.page("What each remedy costs", "", panels)
	caption := "ping sends a PING instead of taking a lock."
	if s.hasJob() {
		page.Wide = true
		caption += " The job's P50 is split in proportion to the medians of its stages. " +
			"+ is the difference from " + text.BaselineName(s.record) + ", and ± its 95 % confidence interval."
	}
	if analysis.Problems(s.record.Paths) != "" {
		caption += " The summary of the run says why some results are inconclusive."
	}
	page.Notes = slices.Concat([]string{caption}, page.Notes)
	return page
}

func (s *runPlotter) costPanel(t results.Table) chart.Titled {
	body := chart.Rows{Columns: []chart.Column{{Title: "acquire P50"}, {Title: "acquire P99"}}}
	if s.hasJob() {
		tail := chart.Column{Title: "job P99", Weight: 1.5}
		if t.Job.Paths[0].Summary[results.SpanJob][results.P99].TypicalNS > 0 { // a short round has no P99
			tail.Legend = tailParts()
		}
		body.Columns = append(body.Columns, chart.Column{Title: "job P50", Weight: 1.7, Legend: s.stages()}, tail)
	}
	if t.Synced.Paths != nil {
		title := "job P50, synced, at " + units.Rate(t.Synced.RatePerS) + " jobs/s"
		body.Columns = append(body.Columns, chart.Column{Title: title, Weight: 1.7})
	}
	for _, job := range t.Job.Paths {
		row, acquire := rowOf(*job), t.Acquire.Find(job.Name())
		if acquire != nil {
			row.Placeholder = skipReason(*acquire)
		} else {
			row.Placeholder = skipReason(*job)
		}
		if row.Placeholder == "" {
			row.Cells = []chart.Cell{
				bar(acquire, results.SpanAcquire, results.P50, chart.Blue),
				bar(acquire, results.SpanAcquire, results.P99, chart.Blue),
				s.jobBar(job), tailBar(job), s.jobBar(t.Synced.Find(job.Name())),
			}
		}
		body.Rows = append(body.Rows, row)
	}
	return chart.Titled{Title: text.Heading(s.record.Plan, t), Body: body}
}

// bar draws a percentile of a path, which may be nil.
func bar(p *results.Path, metric results.SpanName, at results.Percentile, fill color.Color) chart.Cell {
	if p == nil || !p.Measures(metric) {
		return chart.Cell{}
	}
	if w := warning(*p, metric); w != "" {
		return chart.Cell{Text: w}
	}
	latency := p.Summary[metric][at]
	return chart.Cell{Text: text.Latency(latency), Parts: []chart.Part{{Length: float64(latency.ValueNS), Fill: fill}}}
}

func tailParts() []chart.Part {
	return []chart.Part{{Name: "typical round", Fill: chart.LightGray}, {Name: "stalls", Fill: color.White}}
}

// tailBar returns a bar as long as the job's P99. The amount by which that exceeds the P99 of a typical round is
// drawn as a separate part, because it comes from stalls of the ledger, which hit whichever path happens to be
// running.
func tailBar(p *results.Path) chart.Cell {
	cell := bar(p, results.SpanJob, results.P99, chart.LightGray)
	p99 := p.Summary[results.SpanJob][results.P99]
	if cell.Parts != nil && 0 < p99.TypicalNS && p99.TypicalNS < p99.ValueNS {
		cell.Parts = tailParts()
		cell.Parts[0].Length, cell.Parts[1].Length = float64(p99.TypicalNS), float64(p99.ValueNS-p99.TypicalNS)
	}
	return cell
}

// stages returns the parts of a job's bar, without their lengths. If the job has a hold time, that is
// the fourth part.
func (s *runPlotter) stages() []chart.Part {
	parts := []chart.Part{
		{Name: "lock", Fill: chart.Blue}, {Name: "ledger", Fill: chart.Yellow}, {Name: "release", Fill: chart.SkyBlue},
	}
	if s.record.Plan.HoldNS > 0 {
		parts = append(parts, chart.Part{Name: "hold", Fill: chart.LightGray})
	}
	return parts
}

// jobBar returns a bar as long as the job's P50, divided into the job's stages. The medians of the stages do not
// add up to that of the job, so they only set the proportions.
func (s *runPlotter) jobBar(p *results.Path) chart.Cell {
	cell := bar(p, results.SpanJob, results.P50, nil)
	if cell.Parts == nil {
		return cell
	}
	length := cell.Parts[0].Length
	cell.Parts = s.stages()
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
		cell.Parts[i].Length = length * float64(medians[i]) / float64(sum)
	}
	return cell
}
