package report

import (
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
	Conditions string `json:"measured_at"`
	analysis.Sizing
}

// sizings sizes each path and network from the measurement of the whole job whose
// rate is nearest to the report's. Of two equally near, the first directory wins.
func (r *Report) sizings() (all []Sizing) {
	distance := func(s Sizing) float64 { return math.Abs(math.Log(s.MeasuredPerS / r.RatePerS)) }
	for _, source := range r.Sources {
		plan := source.sizingPlan()
		if r.RatePerS == 0 || !doesWholeJob(plan) {
			continue
		}
		for _, p := range source.paths() {
			size := analysis.SizeFor(p, r.RatePerS)
			if size == nil || p.Control {
				continue
			}
			s := Sizing{p.Name(), p.Network, text.Conditions(plan, p.Conditions), *size}
			i := slices.IndexFunc(all, func(o Sizing) bool { return o.Path == s.Path && o.Network == s.Network })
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
	for _, s := range r.Sources {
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

// sizedServers are the servers to plan for, with a column for each group of roles.
// The entry without roles has all other servers. Sentinels are omitted because
// they idle, and the driver because production does not have it.
var sizedServers = []struct {
	title string
	roles []string
}{
	{"Lock servers", nil},
	{"Replicas", []string{"replica"}},
	{"Ledger", []string{"ledger"}},
}

var notLockServers = []string{"replica", "ledger", "sentinel", results.DriverResources}

// idleCores is the load below which we say that a path does not use a server.
const idleCores = 0.005

// sizingTable shows what each path needs at the report's rate. It is empty if
// nothing is known.
func (r *Report) sizingTable() text.Section {
	t := text.Section{
		Title: fmt.Sprintf("Pool sizes for %s jobs/s, and measured server load", units.Rate(r.RatePerS)),
		Rows:  [][]string{{"Path", "Lock pool", "Ledger pool", "Measured at"}},
	}
	for _, column := range sizedServers {
		t.Rows[0] = append(t.Rows[0], column.title)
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
		row = append(row, p.Conditions)
		for _, column := range sizedServers {
			row = append(row, loadCell(p.Servers, column.roles))
		}
		t.Rows = append(t.Rows, row)
	}
	return t
}

// loadCell shows the load of the servers with these roles, without idle ones. It
// names the lock servers, because they differ from path to path.
func loadCell(servers map[string]analysis.ServerLoad, roles []string) string {
	if roles == nil {
		for _, role := range slices.Sorted(maps.Keys(servers)) {
			if !slices.Contains(notLockServers, role) {
				roles = append(roles, role)
			}
		}
	}
	var texts []string
	for _, role := range roles {
		load := servers[role]
		if load.Cores == nil || *load.Cores < idleCores {
			continue
		}
		used := fmt.Sprintf("%.2f cores", *load.Cores)
		if !slices.Contains(notLockServers, role) {
			used = role + " " + used
		}
		if load.BytesPerS != nil {
			used += fmt.Sprintf(", %.1f Mbit/s", *load.BytesPerS*8/1e6)
		}
		texts = append(texts, used)
	}
	if texts == nil {
		return "–"
	}
	return strings.Join(texts, "; ")
}
