package plots

import (
	"fmt"
	"strings"

	"lockcost/plots/internal/chart"
	"lockcost/plots/safetytext"
	"lockcost/plots/text"
	"lockcost/results/safety"
	"lockcost/results/units"
)

func drillFigures(d *safety.Drill) []figure {
	if d.TriggerNS < 0 || len(d.Paths) == 0 {
		return nil
	}
	marks := drillMarks(d)
	var panels chart.Panels
	for i, p := range d.Paths {
		panel := chart.Panel{Title: p.Path, MinHeight: 62, Detail: drillOutcome(p)}
		for _, mark := range marks {
			if i > 0 {
				mark.Name = "" // the top panel has the labels
			}
			panel.Marks = append(panel.Marks, mark)
		}
		panels = append(panels, withTimeline(panel, p.Timeline, float64(d.BucketNS)/1e9))
	}
	panels[len(panels)-1].X.Title = "seconds from the end of the baseline"
	page := chart.Page{
		Title: "Locks granted during the failover drill", Body: panels,
		Caption: []string{text.JoinNonEmpty(" · ", safetytext.DrillConditions(d), d.Environment.Topology, d.Environment.TLS)},
	}
	if d.Unsafe() || len(d.Inconclusive) > 0 {
		page.Warning = safetytext.DrillVerdict(d)
	} else {
		page.Notes = []string{safetytext.DrillVerdict(d)}
	}
	return pages("timeline", page)
}

// drillOutcome begins with the harm, because a remedy may lose as many locks as the plain lock does.
func drillOutcome(p safety.DrillPath) string {
	var parts []string
	for _, harm := range []safety.Event{safety.ChargedTwice, safety.RecordedTwice} {
		if n, checked := p.Events[harm]; checked {
			parts = append(parts, fmt.Sprintf("%d %s", n, harm.Title()))
		}
	}
	locks := fmt.Sprintf("%s lost, %d at risk", units.Count(int(p.Events[safety.LostGrant]), "lock"), p.AtRisk)
	if p.Unverified > 0 {
		locks += fmt.Sprintf(", %d unverified", p.Unverified)
	}
	return text.JoinNonEmpty(" · ", strings.Join(parts, ", "), locks)
}

func drillMarks(d *safety.Drill) []chart.Mark {
	marks := []chart.Mark{{Name: "trigger", Detail: "0 s"}}
	if d.TriggerStatus == "" {
		marks[0].Name = "ready"
	}
	add := func(name string, ns int64) {
		ns -= d.TriggerNS
		marks = append(marks, chart.Mark{At: float64(ns) / 1e9, Name: name, Detail: units.Duration(ns)})
	}
	const maxChanges = 6 // more labels do not fit
	for _, c := range d.Changes[:min(len(d.Changes), maxChanges)] {
		add("new primary", c.SeenNS)
	}
	if d.RecoveredNS > 0 && len(d.Changes) > 0 {
		add("healthy", d.RecoveredNS)
	}
	return marks
}
