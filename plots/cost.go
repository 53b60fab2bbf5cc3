package plots

import (
	"fmt"
	"slices"

	"lockcost/plots/internal/chart"
	"lockcost/plots/latencytext"
	"lockcost/plots/text"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/results/units"
)

// cost draws a slide that says what each remedy adds and stops on the first network, and a second one with the rest.
func (s *runPlotter) cost() []chart.Page {
	tables := latency.Tables(s.record.Entries)
	if len(tables) == 0 {
		return nil
	}
	body := s.overview(tables[0])
	for i, column := range body.Columns { // the title has the rates
		if column.Wide && body.Question != "" {
			body.Columns[i].Detail = "lock, pay, record, unlock"
		} else if column.Detail == latencytext.Rate(tables[0].Acquire.Conditions, latency.SpanAcquire) {
			body.Columns[i].Detail = ""
		}
	}
	first := s.page(s.question(tables[0]), "", body)
	first.Slide, first.Caption, first.Notes = true, nil, s.footnotes(tables[0])
	first.Warning = text.JoinNonEmpty(". ", first.Warning, s.overloads(tables[0]))

	var rest chart.Stack
	for i, t := range tables {
		network := text.Capitalize(latencytext.Network(s.record.Plan, t.Job.Network))
		if i > 0 {
			rest = append(rest, chart.Titled{Title: network, Body: s.overview(t)})
		}
		rest = append(rest, chart.Titled{Title: network + ": details", Body: s.details(t)})
	}
	second := s.page("What the code of each remedy does, and its further costs", "", rest)
	second.Slide, second.Caption = true, s.lessons(tables[0].Job)
	second.Notes = append(second.Notes, s.headline())
	return []chart.Page{first, second}
}

// overview has the acquire's latency, what each path adds to the job, and what it stops. Without a job it has what each
// adds to the acquire.
func (s *runPlotter) overview(t latency.Table) chart.Rows {
	paths := rowPaths(t.Acquire, t.Job)
	acquire, costs := percentilesOf(t.Acquire, t, latency.SpanAcquire), percentilesOf(t.Job, t, latency.SpanJob)
	if !costs[0].measured() {
		costs = acquire
	}
	added := s.added(paths, "Added to the "+string(costs[0].metric), costs)
	if added.Empty() && costs[0].metric == latency.SpanJob {
		added = s.column(paths, "Job", series.total, costs)
	}
	added.Wide = true
	body := s.rows(paths, s.column(paths, "Acquire", series.total, acquire), added)
	for i, e := range paths {
		if costs[0].metric == latency.SpanJob && s.label(e).Stops != "" {
			body.Question, body.Rows[i].Answer = "Stops a second charge?", s.label(e).Stops
		}
		if body.Rows[i].Detail == s.label(e).Code {
			body.Rows[i].Detail = ""
		}
		if e.Name() == "intent" && costs[0].metric == latency.SpanJob {
			body.Rows[i].Mark = "recommended"
		}
	}
	return body
}

// details has what each path's code does, and the results that the overview leaves out.
func (s *runPlotter) details(t latency.Table) chart.Rows {
	paths, synced := rowPaths(t.Acquire, t.Job), []series{{t.Synced, latency.SpanJob, results.P50, "P50"}}
	columns := []chart.Column{
		s.added(paths, "Added to the acquire", percentilesOf(t.Acquire, t, latency.SpanAcquire)),
		s.column(paths, "Job", series.total, percentilesOf(t.Job, t, latency.SpanJob)),
	}
	if column := s.added(paths, "Added with fsync", synced); !column.Empty() {
		columns = append(columns, column)
	} else if synced[0].measured() {
		columns = append(columns, s.column(paths, "Job with fsync", series.total, synced))
	}
	return s.rows(paths, columns...)
}

// rows leaves out the empty columns. If all are empty, one stays to say why.
func (s *runPlotter) rows(paths []*latency.Entry, columns ...chart.Column) chart.Rows {
	body := chart.Rows{Columns: slices.DeleteFunc(slices.Clone(columns), chart.Column.Empty)}
	if len(body.Columns) == 0 {
		body.Columns = slices.DeleteFunc(columns, func(c chart.Column) bool { return c.Cells == nil })[:1]
	}
	for _, e := range paths {
		row := chart.Row{Name: e.Path, Detail: optionsOf(*e)}
		if label := s.label(e); label.Code != "" {
			row = chart.Row{Name: label.Name, Detail: label.Code}
			if !s.hasJob() && !e.WaitsForReplicas {
				row.Detail = "the lock alone; there was no database"
			}
		}
		if e.IsClient() {
			row.Detail = text.JoinNonEmpty(", ", row.Detail, "includes IPC")
		}
		body.Rows = append(body.Rows, row)
	}
	return body
}

// rowPaths returns each path of the comparisons once. It leaves out the controls, unless there is nothing else.
func rowPaths(all ...latency.Comparison) []*latency.Entry {
	var union latency.Comparison
	for _, c := range all {
		for _, e := range c.Entries {
			if union.Find(e.Name()) == nil {
				union.Entries = append(union.Entries, e)
			}
		}
	}
	if union.Baseline() == nil {
		return union.Entries
	}
	return union.Subjects()
}

// added returns an empty column if the first series has no sound baseline.
func (s *runPlotter) added(paths []*latency.Entry, title string, all []series) chart.Column {
	if base := all[0].Baseline(); base == nil || analysis.ProblemOf(*base, all[0].metric) != nil {
		return chart.Column{}
	}
	return s.column(paths, title, series.added, all)
}

func (s *runPlotter) column(paths []*latency.Entry, title string, draw func(series, *latency.Entry) chart.Bar,
	all []series,
) chart.Column {
	column := chart.Column{Title: title + " (ms)", Detail: all[0].rate(), Cells: make([][]chart.Bar, len(paths))}
	for _, v := range all {
		if rate := v.RateOf(v.metric); rate != all[0].RateOf(v.metric) {
			column.Detail += fmt.Sprintf(" (slow: %s/s)", units.Rate(rate))
		}
		for i, row := range paths {
			if v.tag == slowTag && !row.WaitsForReplicas {
				continue
			}
			bar := chart.Bar{Text: "not measured"}
			if e := v.Find(row.Name()); e != nil && e.Measures(v.metric) {
				bar = draw(v, e)
				if v.metric == latency.SpanJob {
					bar.Note = text.JoinNonEmpty(", ", bar.Note, latencytext.UntimedCalls(s.record.Plan, e.Name()))
				}
				if failed := analysis.FailedRatio(*e, v.metric); failed > 0 {
					bar.Note = text.JoinNonEmpty(", ", bar.Note, units.Percent(failed)+" failed")
				}
			} else if v.metric == latency.SpanAcquire && row.Lockless() {
				bar.Text = "takes no lock"
			}
			bar.Tag = v.tag
			column.Cells[i] = append(column.Cells[i], bar)
		}
	}
	return column
}
