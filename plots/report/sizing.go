package report

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"lockcost/results"
	"lockcost/results/analysis"
	"lockcost/results/text"
	"lockcost/results/units"
)

// Sizing is what a path needs on one network at the report's rate.
type Sizing struct {
	Path string `json:"path"`
	results.Network
	Ledger     string `json:"ledger,omitempty"`
	Conditions string `json:"measured_at"`
	analysis.Sizing
}

// sizings sizes each path, network and ledger from the measurement of the whole job whose
// rate is nearest to the report's. Of two equally near, the first directory wins.
func (r *Report) sizings() (all []Sizing) {
	distance := func(s Sizing) float64 { return math.Abs(math.Log(s.MeasuredPerS / r.RatePerS)) }
	for _, source := range r.combined {
		plan := source.sizingPlan()
		if r.RatePerS == 0 || !doesWholeJob(plan) {
			continue
		}
		for _, p := range source.paths() {
			size := analysis.SizeFor(p, r.RatePerS)
			if size == nil || p.Control {
				continue
			}
			s := Sizing{p.Name(), p.Network, source.environment().Ledger(), text.Conditions(plan, p.Conditions), *size}
			if len(r.ledgers()) > 1 {
				s.Conditions += ", " + s.Ledger
			}
			i := slices.IndexFunc(all, func(o Sizing) bool {
				return o.Path == s.Path && o.Network == s.Network && o.Ledger == s.Ledger
			})
			if i < 0 {
				all = append(all, s)
			} else if distance(s) < distance(all[i]) {
				all[i] = s
			}
		}
	}
	return all
}

// sizingPlan returns the plan of a run, or of a sweep with all servers up. For
// other sources it returns the zero Plan.
func (s Source) sizingPlan() results.Plan {
	switch {
	case s.run != nil:
		return s.run.Plan
	case s.capacity != nil && len(s.capacity.Down) == 0:
		return s.capacity.Plan
	}
	return results.Plan{}
}

// capacityTables returns the limits of the sweeps in which all servers were up.
func (r *Report) capacityTables() (tables []text.Section) {
	for _, s := range r.combined {
		if s.capacity == nil || len(s.capacity.Down) > 0 {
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

// idleCores is the load below which we say that a path does not use a server.
const idleCores = 0.005

// sizingTable shows what each path needs at the report's rate. It is empty if
// nothing is known.
func (r *Report) sizingTable() text.Section {
	t := text.Section{
		Title: fmt.Sprintf("Pool sizes for %s jobs/s, and measured server load", units.Rate(r.RatePerS)),
		Rows:  [][]string{{"Path", "Lock pool", "Ledger pool", "Measured at", "Lock servers", "Replicas", "Ledger"}},
	}
	for _, p := range r.Sizings {
		row := []string{text.Code(p.Path)}
		for _, pool := range []string{results.LockPool, results.LedgerPool} {
			cell := "–"
			if n := p.Connections[pool]; n > 0 {
				cell = fmt.Sprint(n)
			}
			row = append(row, cell)
		}
		var lockServers []string
		for _, role := range slices.Sorted(maps.Keys(p.Servers)) {
			if load := formatLoad(p.Servers[role]); role.GrantsLocks() && load != "" {
				lockServers = append(lockServers, string(role)+" "+load)
			}
		}
		row = append(row, p.Conditions, cmp.Or(strings.Join(lockServers, "; "), "–"),
			cmp.Or(formatLoad(p.Servers[results.RoleReplica]), "–"),
			cmp.Or(formatLoad(p.Servers[results.RoleLedger]), "–"))
		t.Rows = append(t.Rows, row)
	}
	return t
}

// formatLoad returns "" for an idle or unmeasured server.
func formatLoad(load analysis.ServerLoad) string {
	if load.Cores == nil || *load.Cores < idleCores {
		return ""
	}
	s := fmt.Sprintf("%.2f cores", *load.Cores)
	if load.BytesPerS != nil {
		s += fmt.Sprintf(", %.1f Mbit/s", *load.BytesPerS*8/1e6)
	}
	return s
}
