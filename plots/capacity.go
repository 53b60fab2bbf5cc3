package plots

import (
	"lockcost/plots/internal/chart"
	"lockcost/plots/text"
	"lockcost/results"
	"lockcost/results/units"
)

// sweepPlotter draws the figures of a sweep.
type sweepPlotter struct {
	record *results.Capacity
	styles map[string]style // by name
}

func newSweepPlotter(record *results.Capacity) sweepPlotter {
	var paths []results.Path
	for _, p := range record.Points {
		paths = append(paths, p.Path)
	}
	return sweepPlotter{record, stylesOf(paths)}
}

// figures returns the figures in reading order, or a placeholder if there is no data.
func (s sweepPlotter) figures() []figure {
	all := pages("knee", s.knees()...)
	if len(all) == 0 {
		all = pages("knee", s.page("Highest sustained rate", "Nothing was measured yet.", chart.Panels{}))
	}
	return all
}

// page returns a page with the text that all figures of a sweep share.
func (s sweepPlotter) page(title, caption string, body chart.Body) chart.Page {
	machine := s.record.Environment.Topology
	if cpus := s.record.Environment.CPUs; cpus > 0 {
		machine = text.JoinNonEmpty(" · ", machine, units.Count(cpus, "CPU"))
	}
	page := chart.Page{Title: title, Caption: []string{machine, caption}, Body: body}
	if s.record.Interrupted {
		page.Warning = "INTERRUPTED: partial results"
	}
	return page
}
