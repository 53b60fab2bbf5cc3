package plots

import (
	"cmp"
	"slices"

	"lockcost/plots/internal/chart"
	"lockcost/plots/text"
	"lockcost/results"
	"lockcost/results/analysis"
)

// cost draws a panel for each table of the summary, with the P99s and what each path adds to them.
func (s *runPlotter) cost() chart.Page {
	var panels chart.Stack
	for _, t := range results.Tables(s.record.Paths) {
		panels = append(panels, s.costPanel(t))
	}
	title := "What each remedy adds to the latency of " + text.BaselineName(s.record)
	page := s.page(title, "", panels)
	page.Wide = s.hasJob()
	note := "Gray bars are totals, and blue bars are what a remedy adds. A line is a 95 % confidence interval. " +
		"\"Less than\" marks a difference that this run cannot tell from zero. ping sends a PING instead of taking a lock."
	if s.hasJob() {
		note += " The job acquires the lock, charges an order in a SQL database (the ledger), and releases the lock."
	}
	if analysis.Problems(s.record.Paths) != nil {
		note += " The summary of the run says why some results are inconclusive."
	}
	page.Notes = slices.Concat([]string{note}, page.Notes)
	return page
}

// A costColumn shows a percentile, or what a path adds to it.
type costColumn struct {
	metric results.SpanName
	at     results.Percentile
	added  bool
}

func (s *runPlotter) costColumns(t results.Table) []costColumn {
	acquire, job, p50, p99 := results.SpanAcquire, results.SpanJob, results.P50, results.P99
	switch {
	case t.Job.LedgerSync:
		return []costColumn{{job, p50, false}, {job, p50, true}}
	case !s.hasJob():
		return []costColumn{{acquire, p99, false}, {acquire, p99, true}, {acquire, p50, true}}
	}
	return []costColumn{{acquire, p99, false}, {acquire, p99, true}, {job, p99, false}, {job, p99, true}, {job, p50, true}}
}

func (s *runPlotter) costPanel(t results.Table) chart.Titled {
	var body chart.Rows
	columns := s.costColumns(t)
	for _, c := range columns {
		column := chart.Column{Title: string(c.metric) + " " + c.at.Title()}
		if c.added {
			column.Title, column.Weight = "added to "+column.Title, 1.3
		}
		body.Columns = append(body.Columns, column)
	}
	if t.Job.LedgerSync { // an empty column keeps the bars as short as in the other panels
		body.Columns = append(body.Columns, chart.Column{Weight: 3.6})
	}
	for _, job := range t.Job.Paths {
		row := rowOf(*job)
		row.Placeholder = skipReason(*cmp.Or(t.Acquire.Find(job.Name()), job))
		for _, c := range columns {
			switch p := t.Of(c.metric).Find(job.Name()); {
			case row.Placeholder != "":
			case c.added:
				row.Cells = append(row.Cells, costCell(t, p, c.metric, c.at))
			default:
				row.Cells = append(row.Cells, totalCell(p, c.metric, c.at))
			}
		}
		body.Rows = append(body.Rows, row)
	}
	return chart.Titled{Title: text.Heading(s.record.Plan, t), Body: body}
}

// totalCell draws a percentile of a path, which may be nil.
func totalCell(p *results.Path, metric results.SpanName, at results.Percentile) chart.Cell {
	if p == nil || !p.Measures(metric) {
		return chart.Cell{}
	}
	if w := warning(*p, metric); w != "" {
		return chart.Cell{Text: w}
	}
	latency := p.Summary[metric][at]
	label := text.QuoteLatency(latency).String()
	return withInterval(chart.Cell{Text: label, Value: float64(latency.ValueNS), Fill: chart.LightGray}, latency.Interval)
}

// withInterval adds an error bar to a cell, unless the interval is nil.
func withInterval(cell chart.Cell, interval *results.Interval) chart.Cell {
	if interval != nil {
		cell.Low, cell.High = float64(interval.LowNS), float64(interval.HighNS)
	}
	return cell
}

// costCell draws what a path, which may be nil, adds to a percentile. A cost that is not resolved gets no bar,
// because the lengths of such bars would rank the paths by chance.
func costCell(t results.Table, p *results.Path, metric results.SpanName, at results.Percentile) chart.Cell {
	if p == nil || p.Cost == nil || !p.Measures(metric) || !text.Comparable(t.Of(metric), p, metric) {
		return chart.Cell{}
	}
	cost := p.Cost[metric][at]
	cell := withInterval(chart.Cell{Text: text.Cost(cost)}, cost.Interval)
	if cost.Resolved() {
		cell.Value, cell.Fill, cell.Bold = float64(cost.DiffNS), chart.Blue, true
	}
	return cell
}
