package report

import (
	"lockcost/plots/text"
	"lockcost/results/units"
)

// capacityTables returns the limits of the sweeps.
func (r *Report) capacityTables() (tables []text.Section) {
	for _, s := range r.combined {
		if s.capacity == nil {
			continue
		}
		env := s.capacity.Environment
		setup := text.JoinNonEmpty(" · ", servers(env), units.Count(env.CPUs, "CPU"),
			text.Durability(s.capacity.Plan, s.paths()))
		for _, t := range text.LimitTables(s.capacity) {
			t.Lead = []string{s.Dir + ": " + setup}
			tables = append(tables, t)
		}
	}
	return tables
}
