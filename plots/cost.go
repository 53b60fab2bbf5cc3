package plots

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"lockcost/plots/internal/chart"
	"lockcost/plots/latencytext"
	"lockcost/plots/text"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/results/stats"
	"lockcost/results/units"
)

// A series is a percentile of one metric of the paths of a comparison. It has a bar in each row of a column.
type series struct {
	latency.Comparison
	metric latency.SpanName
	at     results.Percentile
	tag    string
}

// tailOf returns the series at P99, or at P50 if the P99 is the disk's.
func tailOf(c latency.Comparison, metric latency.SpanName) series {
	if c.LedgerSync {
		return series{c, metric, results.P50, ""}
	}
	return series{c, metric, results.P99, ""}
}

func (v series) measured() bool {
	return slices.ContainsFunc(v.Entries, func(e *latency.Entry) bool { return e.Measures(v.metric) })
}

func (v series) rate() string { return latencytext.Rate(v.Conditions, v.metric) }

// cost draws a slide about the first network, and a second page if there are other networks or a job.
func (s *runPlotter) cost() (all []chart.Page) {
	var rest chart.Stack
	for i, t := range latency.Tables(s.record.Entries) {
		network, paths := text.Capitalize(latencytext.Network(s.record.Plan, t.Job.Network)), rowPaths(t.Acquire, t.Job)
		body := s.rows(paths, paths.latencies(t.Acquire, t.Reconnected, latency.SpanAcquire),
			paths.addedInBothStates(t.Acquire, t.Reconnected, latency.SpanAcquire), s.ofJob(paths, t, paths.jobMedian(t)))
		if i == 0 {
			title, caption := s.findings(t)
			page := s.slide(title, network, body)
			page.Caption = caption
			all = append(all, page)
		} else {
			rest = append(rest, chart.Titled{Title: network, Body: body})
		}
		if job := tailOf(t.Job, latency.SpanJob); job.measured() && !job.LedgerSync {
			body = s.rows(paths, s.ofJob(paths, t, paths.latencies(t.Job, t.Reconnected, latency.SpanJob)),
				s.ofJob(paths, t, paths.addedInBothStates(t.Job, t.Reconnected, latency.SpanJob)))
			rest = append(rest, chart.Titled{Title: network + ": the whole job", Body: body})
		}
	}
	if rest != nil {
		all = append(all, s.slide("Further latencies and costs, by network", "", rest))
	}
	return all
}

// slide returns a page that has its title above the body, and its conditions below it.
func (s *runPlotter) slide(title, network string, body chart.Body) chart.Page {
	page := s.page(title, "", body)
	servers, note := s.headline(), ""
	if s.hasJob() {
		note = "A job acquires the lock, charges an order in a SQL ledger, and unlocks."
	}
	if network != "" && latency.Tables(s.record.Entries)[0].Synced.Entries != nil {
		servers = strings.Replace(servers, ", commits not synced", "", 1)
		note += " With fsync, commits wait for the disk."
	}
	page.Slide, page.Caption, page.Notes = true, nil, text.NonEmpty([]string{
		text.JoinNonEmpty(" ", "Lines are 95 % confidence intervals.", cmp.Or(latencytext.Noise(s.record), note)),
		s.partlyNote(), latencytext.IntentNote(s.record),
		text.JoinNonEmpty(" · ", network, servers),
	})
	return page
}

// partlyNote explains the rows that stop a second charge only partly, or returns "" if there are none.
func (s *runPlotter) partlyNote() (note string) {
	const when = "“Partly”: in a Redis failover, but not if the lock's holder dies."
	for _, e := range s.record.Entries {
		switch {
		case s.label(&e).Stops != text.StopsPartly:
		case s.record.Plan.Form(e.Name()).Wait != results.NoWait:
			return when + " WAIT must ask for every replica, so after a failover it grants no lock until a new one joins."
		case s.hasJob():
			note = when
		}
	}
	return note
}

// rows leaves out the empty columns. If all are empty, one stays to say why.
func (s *runPlotter) rows(paths pathRows, columns ...chart.Column) chart.Rows {
	body := chart.Rows{Columns: slices.DeleteFunc(slices.Clone(columns), chart.Column.Empty)}
	if len(body.Columns) == 0 {
		body.Columns = columns[:1]
	}
	for _, e := range paths {
		row := chart.Row{Name: e.Path, Detail: optionsOf(*e)}
		if label := s.label(e); label.Code != "" {
			row = chart.Row{Name: label.Name, Detail: label.Code}
			if !s.hasJob() && s.record.Plan.Form(e.Name()).Wait == results.NoWait {
				row.Detail = "the lock alone; there was no database"
			} else if label.Stops != "" {
				row.Note = "Stops a second charge: " + label.Stops
			}
		}
		if e.IsClient() {
			row.Detail = text.JoinNonEmpty(", ", row.Detail, "includes IPC")
		}
		body.Rows = append(body.Rows, row)
	}
	return body
}

// pathRows has the path of each row.
type pathRows []*latency.Entry

// rowPaths returns each path of the comparisons once. It leaves out the controls, unless there is nothing else.
func rowPaths(all ...latency.Comparison) pathRows {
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

func (r pathRows) latency(v series, more ...series) chart.Column {
	all := []series{{v.Comparison, v.metric, results.P50, "P50"}, {v.Comparison, v.metric, results.P99, "P99"}}
	return r.column(text.Capitalize(string(v.metric))+" latency", series.total, append(all, more...)...)
}

// latencies shows the P50 of a metric, and its P99 in each state of the replica.
func (r pathRows) latencies(c, reconnected latency.Comparison, metric latency.SpanName) chart.Column {
	before, after := tailOf(c, metric), series{reconnected, metric, results.P99, "P99 after"}
	if !after.measured() {
		return r.latency(before)
	}
	column := r.latency(before, after)
	column.Note = "“after”: the replica has reconnected"
	return column
}

// addedInBothStates shows what each path adds to the P99 of a metric, in each state of the replica.
func (r pathRows) addedInBothStates(c, reconnected latency.Comparison, metric latency.SpanName) chart.Column {
	before, after := tailOf(c, metric), tailOf(reconnected, metric)
	if !after.measured() {
		return r.added(before)
	}
	before.tag, after.tag = "before", "after"
	column := r.added(before, after)
	for _, bars := range column.Cells {
		if len(bars) == 1 { // the path does not depend on the replica
			bars[0].Tag = ""
		}
	}
	column.Note = "before/" + latencytext.AfterReconnection
	return column
}

// ofJob adds to a column about the job what its times leave out.
func (s *runPlotter) ofJob(paths pathRows, t latency.Table, column chart.Column) chart.Column {
	column.Note = cmp.Or(column.Note, latencytext.BeforeReconnection(t))
	for i, bars := range column.Cells {
		for j, bar := range bars {
			bars[j].Note = text.JoinNonEmpty(", ", latencytext.UntimedCalls(s.record.Plan, paths[i].Name()), bar.Note)
		}
	}
	return column
}

// added returns an empty column if the first series has no sound baseline.
func (r pathRows) added(all ...series) chart.Column {
	if base := all[0].Baseline(); base == nil || analysis.ProblemOf(*base, all[0].metric) != nil {
		return chart.Column{}
	}
	return r.column(fmt.Sprintf("Added to the %s's %s", all[0].metric, all[0].at.Title()), series.added, all...)
}

// jobMedian shows what each path adds to the job's P50, or the P50 itself if no cost is known.
func (r pathRows) jobMedian(t latency.Table) chart.Column {
	all := []series{{t.Job, latency.SpanJob, results.P50, ""}}
	if t.Synced.Entries != nil {
		all[0].tag = "no fsync"
		all = append(all, series{t.Synced, latency.SpanJob, results.P50, "fsync"})
	}
	if column := r.added(all...); !column.Empty() {
		return column
	}
	return r.column("Job latency, P50", series.total, all...)
}

func (r pathRows) column(title string, draw func(series, *latency.Entry) chart.Bar, all ...series) chart.Column {
	column := chart.Column{Title: title, Detail: "at " + all[0].rate(), Cells: make([][]chart.Bar, len(r))}
	for _, v := range all {
		if rate := v.RateOf(v.metric); rate != all[0].RateOf(v.metric) {
			when := "after"
			if v.LedgerSync {
				when = "with " + v.tag
			}
			column.Detail += fmt.Sprintf(" (%s/s %s)", units.Rate(rate), when)
		}
		for i, row := range r {
			if v.Network != all[0].Network && v.Find(row.Name()) == nil { // it does not wait for replicas
				continue
			}
			bar := chart.Bar{Text: "not measured"}
			if e := v.Find(row.Name()); e != nil && e.Measures(v.metric) {
				bar = draw(v, e)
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

// total draws the percentile of a path.
func (v series) total(e *latency.Entry) chart.Bar {
	measured, problem := e.Summary[v.metric][v.at], analysis.ProblemAt(*e, v.metric, v.at)
	bar := barOf(latencytext.QuoteLatency(measured), measured.ValueNS, measured.Interval)
	switch {
	case problem != nil:
		return chart.Bar{Text: bar.Text, Note: latencytext.ProblemWord(problem), Worst: problem.IsResult()}
	case v.at.InTail():
		bar.Fill = chart.Gray
	default:
		bar.Fill = chart.LightGray
	}
	return bar
}

// added draws what a path adds to the percentile. A cost that is not resolved is not filled, because the lengths of
// such bars would rank the paths by chance.
func (v series) added(e *latency.Entry) chart.Bar {
	if e == v.Baseline() {
		if analysis.ProblemAt(*e, v.metric, v.at) != nil {
			return v.total(e)
		}
		return chart.Bar{Text: "baseline: " + v.total(e).Text}
	}
	quote, cost := latencytext.QuoteAdded(v.Comparison, e, v.metric, v.at), e.Cost[v.metric][v.at]
	switch {
	case !v.known(e):
		return chart.Bar{Text: quote.Value, Worst: analysis.ProblemOf(*e, v.metric).IsResult()}
	case !cost.Resolved():
		return barOf(quote, cost.BoundNS(), cost.Interval)
	}
	bar := barOf(quote, cost.DiffNS, cost.Interval)
	if bar.Fill = chart.SkyBlue; v.LedgerSync {
		bar.Fill = chart.Blue
	} else if v.tag == "after" {
		bar.Fill = chart.Orange
	}
	if cost.DiffNS > 0 {
		bar.Text = "+" + bar.Text
	}
	return bar
}

// known reports whether a path has a cost, or at least a bound for it.
func (v series) known(e *latency.Entry) bool {
	return e.Cost[v.metric][v.at].Interval != nil && latencytext.Comparable(v.Comparison, e, v.metric, v.at)
}

// barOf returns a bar without a fill. The interval may be nil.
func barOf(q latencytext.Quote, ns int64, interval *stats.Interval) chart.Bar {
	bar := chart.Bar{Text: brief(q), Note: q.Interval, Value: float64(ns)}
	if interval != nil {
		bar.Low, bar.High = float64(interval.LowNS), float64(interval.HighNS)
	}
	return bar
}

// brief returns a quote with its unit and without its interval.
func brief(q latencytext.Quote) string { return latencytext.Quote{Value: q.Value}.String() }
