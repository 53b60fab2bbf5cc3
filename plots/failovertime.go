package plots

import (
	"math"
	"slices"
	"strings"
	"time"

	"lockcost/plots/internal/chart"
	"lockcost/results"
	"lockcost/results/analysis"
	"lockcost/results/text"
)

// times draws how long failovers take: one figure with all paths, and one with each
// step for several values of Sentinel's down-after, if there are several.
func (f failoverPlotter) times() (all []chart.Page) {
	if rows := f.outages(); len(rows.Rows) > 1 {
		all = append(all, f.page("Outage after one lock server is killed",
			"Dots: median of the trials. Bars: minimum to maximum.", rows))
	}
	if panel := f.steps(); len(panel.Lines) > 0 {
		all = append(all, f.page("Failover time by "+f.timeoutName(),
			"Dots: median of the trials. Bars: minimum to maximum. "+
				"A failover begins only once the primary has been unreachable for that long.",
			chart.Panels{Panels: []chart.Panel{panel}}))
	}
	return all
}

// outages has a row for each timed crash. Scenarios in which the script restores a
// server are omitted, because their outage is as long as the script makes it.
func (f failoverPlotter) outages() chart.Rows {
	rows := chart.Rows{Dense: true, Columns: []chart.Column{{Kind: chart.Dots, Title: "Longest time without a grant"}}}
	known := palette{}
	for _, c := range analysis.Crashes(f.record) {
		cell := chart.Cell{Value: float64(c.OutageNS), Text: text.Outage(c)}
		cell.Low, cell.High = float64(c.OutageMinNS), float64(c.OutageMaxNS)
		if c.OutageOpen {
			cell.Value = math.NaN()
		}
		name, options, _ := strings.Cut(c.Path, ":")
		rows.Rows = append(rows.Rows, chart.Row{
			Name: name, Color: known.next(name).color, Cells: []chart.Cell{cell},
			Detail: text.JoinNonEmpty(", ", strings.ReplaceAll(options, ":", " "), text.CrashSetup(c.CrashSetup),
				"hold "+time.Duration(c.HoldNS).String()),
		})
	}
	return rows
}

// steps draws how each step of a failover depends on Sentinel's down-after. It uses
// the path with the most values, and draws nothing if there is only one value.
func (f failoverPlotter) steps() chart.Panel {
	var shown []results.Scenario
	for _, row := range analysis.SafetyMatrix(f.record) {
		var matches []results.Scenario
		for _, s := range f.record.Scenarios {
			same := func(o results.Scenario) bool { return o.DownAfterNS == s.DownAfterNS }
			if s.PathLabel() == row.Path && s.Scenario == analysis.SteadyScenario &&
				s.Times[results.FirstGrant].N > 0 && !slices.ContainsFunc(matches, same) {
				matches = append(matches, s)
			}
		}
		if len(matches) > len(shown) {
			shown = matches
		}
	}
	panel := chart.Panel{MinHeight: 230}
	if len(shown) < 2 {
		return panel
	}
	slices.SortFunc(shown, func(a, b results.Scenario) int { return int(a.DownAfterNS/1e6 - b.DownAfterNS/1e6) })
	panel.Title = analysis.SteadyScenario
	panel.Detail = "path " + shown[0].PathLabel()
	downAfter := chart.Line{Name: f.timeoutName(), Stroke: chart.Stroke(1, chart.Gray)}
	for _, m := range failoverSteps {
		if shown[0].Times[m.timing].N == 0 {
			continue
		}
		line := chart.Line{Name: m.name, Stroke: m.stroke, Dots: true}
		for _, s := range shown {
			point := chart.Point{X: float64(s.DownAfterNS), Y: math.NaN()}
			if all := s.Durations(m.timing); all != nil {
				point.Y = float64(s.Times[m.timing].MedianNS)
				point.Low, point.High = float64(all[0]), float64(all[len(all)-1])
			}
			line.Points = append(line.Points, point)
		}
		panel.Lines = append(panel.Lines, line)
	}
	for _, s := range shown {
		downAfter.Points = append(downAfter.Points, chart.Point{X: float64(s.DownAfterNS), Y: float64(s.DownAfterNS)})
	}
	panel.Lines = append(panel.Lines, downAfter)
	panel.X = chart.Linear(f.timeoutName(), chart.Duration, float64(shown[len(shown)-1].DownAfterNS))
	panel.Y = chart.Linear("time since the crash", chart.Duration, chart.YValues(panel.Lines...)...)
	return panel
}

func (f failoverPlotter) timeoutName() string { return results.DownAfterName(f.record.Plan.Cluster) }
