package plots

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"lockcost/plots/internal/chart"
	"lockcost/results"
	"lockcost/results/analysis"
	"lockcost/results/hlog"
	"lockcost/results/text"
	"lockcost/results/units"
)

// runPlotter draws the figures of a run.
type runPlotter struct {
	record      *results.Record
	comparisons []results.Comparison
	series      []series
	notes       []string // what is not drawn, and why
}

// series is one path under one set of conditions, with at least one usable sample.
type series struct {
	path  *results.Path
	style style
	logSummary
}

// figures returns the figures of the run in reading order.
func (s *runPlotter) figures() []figure {
	all := pages("cost", s.cost())
	all = append(all, pages("percentiles", s.percentiles()...)...)
	all = append(all, pages("timeseries", s.timeseries())...)
	if rows := s.resources(); len(rows) > 0 {
		all = append(all,
			pages("resources", s.page("Server resources per operation", resourceCaption, resourceChart(rows)))...)
	}
	return all
}

// page returns a page with the text that all figures of a run share.
func (s *runPlotter) page(title, caption string, body chart.Body) chart.Page {
	page := chart.Page{
		Title: title, Warning: s.banner(), Caption: []string{text.Headline(s.record)}, Notes: s.notes, Body: body,
	}
	if caption != "" {
		page.Caption = append(page.Caption, caption)
	}
	return page
}

// hasJob reports whether the run measured the whole job, not only the lock.
func (s *runPlotter) hasJob() bool { return s.record.Plan.Effect == results.EffectCharge }

// banner warns of wrong data and of partial results.
func (s *runPlotter) banner() string {
	banner := text.Anomalies(s.record.Anomalies)
	if s.record.Interrupted {
		banner = text.JoinNonEmpty(". ", banner, "INTERRUPTED: partial results")
	}
	return banner
}

// warning marks a metric of a path that cannot be trusted. The summary has the reason.
func warning(p results.Path, metric results.SpanName) string {
	if p.Control || analysis.Problem(p, metric) == "" {
		return ""
	}
	return "INCONCLUSIVE"
}

// newRunPlotter selects the paths to draw from a summarized record. Their interval
// logs are in dir.
func newRunPlotter(record *results.Record, dir string) (*runPlotter, error) {
	s := &runPlotter{record: record, comparisons: results.Comparisons(record.Paths)}
	if excluded := text.Excluded(record); excluded != "" {
		s.notes = append(s.notes, excluded)
	}
	styles := stylesOf(record.Paths)
	for i, path := range record.Paths {
		if reason := skipReason(path); reason != "" {
			s.notes = append(s.notes, fmt.Sprintf("%s is not drawn: %s.", path.Label(), reason))
			continue
		}
		ser := series{path: &record.Paths[i], style: styles[path.Name()]}
		missing, err := ser.readLog(dir, time.Duration(record.Plan.DurationNS))
		if err != nil {
			return nil, fmt.Errorf("interval log of %s: %w", path.Label(), err)
		}
		if missing != "" {
			s.notes = append(s.notes, missing)
		}
		s.series = append(s.series, ser)
	}
	return s, nil
}

// stylesOf assigns one style per path name, the same under all conditions.
func stylesOf(paths []results.Path) map[string]style {
	byName := map[string]style{}
	known := palette{}
	for _, p := range paths {
		if _, ok := byName[p.Name()]; !ok {
			byName[p.Name()] = known.next(p.Path)
		}
	}
	return byName
}

// readLog reads the intervals of the path's usable runs. missing says what the log lacks.
func (ser *series) readLog(dir string, window time.Duration) (missing string, err error) {
	intervals, err := hlog.Read(*ser.path, dir, window, plottedSpans...)
	if errors.Is(err, fs.ErrNotExist) {
		return ser.path.Label() + " has no interval log, so its percentiles and time series are not drawn.", nil
	}
	if err != nil {
		return "", err
	}
	ser.logSummary = summarizeLog(intervals, ser.path.Usable())
	lost := -ser.logged
	for _, run := range ser.path.Usable() {
		lost += run.Spans[results.SpanJob].Count
	}
	if lost > 0 {
		missing = fmt.Sprintf("%s: its interval log is corrupt and lacks %s.",
			ser.path.Label(), units.Count(int(lost), "operation"))
	}
	return missing, nil
}

// maxLines is the most lines that stay distinguishable in one panel.
const maxLines = 8

// panels makes a panel for each comparison, with a line for each path that has points. A
// comparison with too many paths gets a panel for each kind, each with the baseline and
// the control.
func (s *runPlotter) panels(metric results.SpanName, points func(series) []chart.Point) (panels []chart.Panel) {
	for _, c := range s.comparisons {
		drawn := slices.DeleteFunc(slices.Clone(s.series), func(ser series) bool {
			return ser.path.Conditions != c.Conditions || len(points(ser)) == 0 || !s.record.Reports(*ser.path, metric)
		})
		kind := func(ser series) results.Kind {
			if len(drawn) <= maxLines {
				return ""
			}
			return ser.path.Kind
		}
		for _, g := range results.GroupByKind(drawn, kind) {
			if g.Kind == results.KindControl {
				continue
			}
			panel := chart.Panel{Title: text.JoinNonEmpty(": ", text.Conditions(s.record.Plan, c.Conditions), g.Kind.Title())}
			for _, ser := range drawn {
				if kind(ser) != g.Kind && !ser.path.IsBaseline() && !ser.path.Control {
					continue
				}
				panel.Lines = append(panel.Lines, chart.Line{
					Name: ser.path.Path, Detail: optionsOf(*ser.path), Warning: warning(*ser.path, metric),
					Stroke: ser.style.stroke(1.7), Points: points(ser),
				})
			}
			panels = append(panels, panel)
		}
	}
	return panels
}

// rows returns a row for each path that keep accepts, with a heading for each comparison.
// It also returns those paths.
func (s *runPlotter) rows(keep func(results.Path) bool) (rows []chart.Row, paths []results.Path) {
	for _, c := range s.comparisons {
		heading := text.Conditions(s.record.Plan, c.Conditions)
		for _, p := range c.Subjects() {
			if !keep(*p) {
				continue
			}
			row := rowOf(*p)
			row.Heading = heading
			rows = append(rows, row)
			paths = append(paths, *p)
			heading = ""
		}
	}
	return rows, paths
}

// rowOf returns a row with the name of a path.
func rowOf(p results.Path) chart.Row {
	row := chart.Row{Name: p.Path, Detail: optionsOf(p)}
	if p.IsClient() {
		row.Detail = text.JoinNonEmpty(", ", row.Detail, "includes IPC")
	}
	return row
}

// yValues returns the Y values of all panels, for a shared axis.
func yValues(panels []chart.Panel) (all []float64) {
	for _, panel := range panels {
		all = append(all, chart.YValues(panel.Lines...)...)
	}
	return all
}

// optionsOf returns a path's options, in a fixed order.
func optionsOf(p results.Path) string {
	_, options, _ := strings.Cut(p.Name(), ":")
	return strings.ReplaceAll(options, ":", ", ")
}

// skipReason explains why a path has nothing to draw, or returns "".
func skipReason(p results.Path) string {
	o := analysis.CountOutcomes(&p)
	switch {
	case slices.ContainsFunc(p.Usable(), func(run results.Run) bool { return run.Granted > 0 }):
		return ""
	case len(p.Usable()) == 0:
		return analysis.Problem(p, results.SpanJob)
	}
	return text.JoinNonEmpty(": ", "no grant in "+units.Count(int(o.Offered), "operation"), o.Kinds())
}
