package plots

import (
	"slices"
	"strings"

	"lockcost/plots/internal/chart"
	"lockcost/plots/latencytext"
	"lockcost/plots/text"
	"lockcost/results"
	"lockcost/results/latency"
)

// slos returns the run's SLOs for a metric, each once.
func (s *runPlotter) slos(metric latency.SpanName) (all []latency.SLO) {
	for _, c := range s.record.SLOChecks {
		if c.SLO.Span == metric && !slices.Contains(all, c.SLO) {
			all = append(all, c.SLO)
		}
	}
	return all
}

// limits returns the lines of the SLOs that apply to any of some series of one metric.
func (s *runPlotter) limits(all ...series) (lines []chart.Limit) {
	for _, slo := range s.slos(all[0].metric) {
		if slices.ContainsFunc(all, func(v series) bool { return v.at == slo.Percentile }) {
			name := "SLO:" + strings.TrimPrefix(slo.Title(), string(slo.Span))
			lines = append(lines, chart.Limit{Name: name, Value: float64(slo.LimitNS)})
		}
	}
	return lines
}

// sloLine returns the line of an SLO for a panel of latencies, between two values of X.
func sloLine(limitNS, from, to float64) chart.Line {
	return chart.Line{
		Name: "SLO: " + chart.Duration(limitNS), Stroke: chart.Stroke(1.1, chart.Black),
		Points: []chart.Point{{X: from, Y: limitNS}, {X: to, Y: limitNS}},
	}
}

// outcome returns the worst verdict on a percentile of a path, or "" if no SLO limits that. A bar's length does not
// tell it, because the verdict also counts the failed operations and the confidence interval.
func (s *runPlotter) outcome(e *latency.Entry, metric latency.SpanName, at results.Percentile) (o latency.SLOOutcome) {
	for _, c := range s.record.SLOChecks {
		sameEntry := c.Path == e.Label() && c.RatePerS == e.RateOf(c.Span)
		if sameEntry && c.SLO.Span == metric && c.SLO.Percentile == at && c.Outcome.Worse(o) {
			o = c.Outcome
		}
	}
	return o
}

// judged returns draw with a mark on each bar that does not meet its SLO.
func (s *runPlotter) judged(draw drawBar) drawBar {
	return func(v series, e *latency.Entry) chart.Bar {
		bar := draw(v, e)
		switch outcome := s.outcome(e, v.metric, v.at); {
		case outcome == latency.SLOMissed && bar.Worst: // its note is full
			bar.Text += ", misses SLO"
		case outcome == latency.SLOMissed:
			bar.Alarm, bar.Note = true, text.JoinNonEmpty(", ", "misses SLO", bar.Note)
		case outcome == latency.SLOInconclusive && v.cell(e).Problem == nil:
			bar.Note = text.JoinNonEmpty(", ", "SLO inconclusive", bar.Note)
		}
		return bar
	}
}

// otherMisses returns a warning about the missed SLOs that have no bar in the overview of a table, or "".
func (s *runPlotter) otherMisses(t latency.Table) string {
	rest := *s.record
	rest.SLOChecks = slices.DeleteFunc(slices.Clone(rest.SLOChecks), func(c latency.SLOCheck) bool {
		shown := slices.Concat(t.Acquire.Entries, t.Job.Entries, t.Reconnected.Entries)
		return c.Span == c.SLO.Span && slices.ContainsFunc(shown, func(e *latency.Entry) bool { return e.Label() == c.Path })
	})
	return strings.Join(latencytext.SLOVerdicts(&rest, latency.SLOMissed), " ")
}
