package plots

import (
	"fmt"
	"math"
	"slices"

	"lockcost/plots/internal/chart"
	"lockcost/results"
	"lockcost/results/text"
)

// metric is one percentile of one span.
type metric struct {
	span results.SpanName
	at   results.Percentile
}

// slideRows is how many rows fit on a slide.
const slideRows = 9

// cost draws each path's difference from the baseline, with a column for each metric that
// was measured.
func (s *runPlotter) cost(title string, metrics ...metric) chart.Page {
	rows, paths := s.rows(func(p results.Path) bool {
		return !p.IsBaseline() && slices.ContainsFunc(metrics, func(m metric) bool { return s.record.Reports(p, m.span) })
	})
	metrics = slices.DeleteFunc(metrics, func(m metric) bool {
		return !slices.ContainsFunc(paths, func(p results.Path) bool { return p.Cost[m.span][m.at].Rounds > 0 })
	})
	body := chart.Rows{Rows: rows, Dense: len(rows) > slideRows}
	for _, m := range metrics {
		body.Columns = append(body.Columns, chart.Column{Kind: chart.Dots, Title: string(m.span) + " " + m.at.Title(),
			Zero: "vs setnx"})
	}
	notes := []string{"Dots: difference from setnx in a typical round. Bars: 95 % confidence interval; " +
		"hollow dots are not resolved."}
	if len(metrics) == 0 {
		notes = []string{"There is nothing to compare: that needs usable rounds of setnx and of another path."}
	}
	for i, p := range paths {
		if rows[i].Placeholder = skipReason(p); rows[i].Placeholder != "" {
			continue
		}
		for _, m := range metrics {
			var cost results.Cost
			if s.record.Reports(p, m.span) {
				cost = p.Cost[m.span][m.at]
			}
			if cost.Rounds > 0 && cost.MarginNS == nil {
				notes = append(notes[:1], fmt.Sprintf("An interval needs %d rounds; a difference without one may be noise.",
					results.MinRounds))
			}
			rows[i].Cells = append(rows[i].Cells, costDot(cost))
		}
	}
	caption := text.JoinNonEmpty(" · ", text.Headline(s.record), text.Durability(s.record.Plan, s.record.Paths))
	return chart.Page{Title: title, Warning: s.banner(), Caption: []string{caption}, Notes: notes, Body: body}
}

func costDot(c results.Cost) chart.Cell {
	if c.Rounds == 0 {
		return chart.Cell{Text: text.Cost(c), Value: math.NaN()}
	}
	diff := float64(c.DiffNS)
	margin := orNaN(c.MarginNS)
	return chart.Cell{Text: text.Cost(c), Value: diff, Low: diff - margin, High: diff + margin}
}

// orNaN returns *n, or NaN if n is nil.
func orNaN[N int64 | float64](n *N) float64 {
	if n == nil {
		return math.NaN()
	}
	return float64(*n)
}
