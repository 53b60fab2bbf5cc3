package plots

import (
	"strings"

	"lockcost/plots/internal/chart"
	"lockcost/results"
	"lockcost/results/analysis"
	"lockcost/results/text"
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
	for _, s := range record.Series {
		paths = append(paths, s.Paths...)
	}
	return sweepPlotter{record, stylesOf(paths)}
}

// figures returns the figures in reading order, or a placeholder if there is no data.
func (s sweepPlotter) figures() []figure {
	all := append(pages("knee", s.knees()...), pages("rtt", s.roundTrips()...)...)
	if rows := s.resources(); len(rows) > 0 {
		all = append(all,
			pages("resources", s.page("Server resources per operation", resourceCaption, resourceChart(rows)))...)
	}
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
	if len(s.record.Down) > 0 {
		page.Notes = []string{"Nodes down during the sweep: " + strings.Join(s.record.Down, ", ") + "."}
	}
	return page
}

// resources has a row for each limit of the first SLO, at the highest rate that passed.
func (s sweepPlotter) resources() (rows []resourceRow) {
	for _, l := range s.record.Limits {
		if l.LowPerS == nil || l.SLO != s.record.Search.SLOs[0] {
			continue
		}
		at := results.Conditions{RatePerS: *l.LowPerS, Effect: l.Effect, Network: l.Network}
		for _, p := range s.record.Points {
			if used := analysis.ResourcesByRole(p.Path); used != nil && p.Name() == l.Name() && p.Conditions == at {
				rows = append(rows, resourceRow{chart.Row{Name: l.Name(), Detail: text.Conditions(s.record.Plan, at)}, used})
			}
		}
	}
	return rows
}
