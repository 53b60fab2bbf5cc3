package plots

import (
	"fmt"
	"slices"

	"lockcost/plots/internal/chart"
	"lockcost/plots/safetytext"
	"lockcost/results/safety"
)

// figure is a page with its file name.
type figure struct {
	name string
	chart.Page
}

// pages turns the pages of one figure into figures with file names, such as percentiles and percentiles-2.
func pages(name string, all ...chart.Page) []figure {
	figures := make([]figure, len(all))
	for i, page := range all {
		figures[i] = figure{name, page}
		if i > 0 {
			figures[i].name = fmt.Sprintf("%s-%d", name, i+1)
		}
	}
	return figures
}

// numbered adds the page number to the titles, if there are several pages.
func numbered(all []chart.Page) []chart.Page {
	for i := range all {
		if len(all) > 1 {
			all[i].Title += fmt.Sprintf(" (%d of %d)", i+1, len(all))
		}
	}
	return all
}

// chunks splits items into as few pages as possible, of about equal size.
func chunks[T any](all []T, perPage int) [][]T {
	if len(all) == 0 {
		return nil
	}
	parts := (len(all) + perPage - 1) / perPage
	return slices.Collect(slices.Chunk(all, (len(all)+parts-1)/parts))
}

// yValues returns the Y values of all panels, for a shared axis.
func yValues(panels []chart.Panel) (all []float64) {
	for _, panel := range panels {
		all = append(all, chart.YValues(panel.Lines...)...)
	}
	return all
}

// interrupted returns the warning for partial results, or "".
func interrupted(is bool) string {
	if is {
		return "INTERRUPTED: partial results"
	}
	return ""
}

// failoverPage returns a page with the text that all figures of failovers share.
func failoverPage(r *safety.Failover, title, caption string, body chart.Body) chart.Page {
	return chart.Page{
		Title: title, Warning: interrupted(r.Interrupted), Caption: []string{safetytext.FailoverHeadline(r), caption},
		Body: body,
	}
}
