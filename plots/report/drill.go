package report

import (
	"cmp"
	"strings"

	"lockcost/plots"
	"lockcost/plots/text"
	"lockcost/results"
	"lockcost/results/store"
)

// Drill is the result of a failover drill. It stays out of the safety matrix, because
// lockcost does not know which fault the trigger caused.
type Drill struct {
	Source  int                 `json:"source"`
	Verdict string              `json:"verdict"`
	Paths   []results.DrillPath `json:"paths"` // without timelines
}

func (s *Source) readDrill(dir string) (err error) {
	if s.drill, err = store.Drills.Load(dir); err != nil {
		return err
	}
	s.Kind = KindDrill
	s.StartedAt, s.EndedAt = s.drill.StartedAt, s.drill.EndedAt
	s.Unfinished = s.drill.Interrupted
	s.Validity = cmp.Or(strings.Join(s.drill.Inconclusive, "; "), "conclusive")
	s.figures, err = plots.Drawings(s.drill)
	return err
}

func drillOf(s Source) Drill {
	d := Drill{Source: s.Number, Verdict: text.DrillVerdict(s.drill)}
	for _, p := range s.drill.Paths {
		p.Timeline = nil
		d.Paths = append(d.Paths, p)
	}
	return d
}

func (r *Report) drillSections() (all []text.Section) {
	for _, s := range r.Sources {
		if s.drill != nil {
			sections := text.DrillSections(s.drill)
			sections[0].Title = "Failover drill, " + s.StartedAt.UTC().Format("2006-01-02 15:04 UTC")
			all = append(all, sections...)
		}
	}
	return all
}
