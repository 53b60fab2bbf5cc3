package plots

import (
	"slices"

	"lockcost/plots/internal/chart"
	"lockcost/plots/text"
	"lockcost/results"
	"lockcost/results/analysis"
)

type failoverPlotter struct{ record *results.Failover }

// figures returns the figures that the record has data for, in reading order.
func (f failoverPlotter) figures() []figure {
	return append(pages("safety", f.safety()), pages("timeline", f.timeline()...)...)
}

// page returns a page with the text that all figures of failovers share.
func (f failoverPlotter) page(title, caption string, body chart.Body) chart.Page {
	page := chart.Page{Title: title, Caption: []string{text.FailoverHeadline(f.record), caption}, Body: body}
	if f.record.Interrupted {
		page.Warning = "INTERRUPTED: partial results"
	}
	return page
}

// eachPath picks one matching scenario per path. It prefers plain crash-steady, then any
// timed scenario.
func (f failoverPlotter) eachPath(match func(results.Scenario) bool) (chosen []results.Scenario) {
	rank := func(s results.Scenario) int {
		switch {
		case s.ID() == analysis.SteadyScenario:
			return 0
		case s.Timed:
			return 1
		}
		return 2
	}
	for _, row := range analysis.SafetyMatrix(f.record) {
		var matches []results.Scenario
		for _, s := range f.record.Scenarios {
			if s.PathLabel() == row.Path && match(s) {
				matches = append(matches, s)
			}
		}
		if len(matches) > 0 {
			chosen = append(chosen, slices.MinFunc(matches, func(a, b results.Scenario) int { return rank(a) - rank(b) }))
		}
	}
	return chosen
}

// chunks splits items into as few pages as possible, of about equal size.
func chunks[T any](all []T, perPage int) [][]T {
	if len(all) == 0 {
		return nil
	}
	parts := (len(all) + perPage - 1) / perPage
	return slices.Collect(slices.Chunk(all, (len(all)+parts-1)/parts))
}
