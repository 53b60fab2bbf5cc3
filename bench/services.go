package bench

import (
	"slices"

	"lockcost/env"
	"lockcost/results"
	"lockcost/workloads"
	"lockcost/workloads/lock"
)

// Uses reports whether any path other than the control uses the service.
func (p Plan) Uses(service *lock.Service) bool {
	return slices.ContainsFunc(p.Paths, func(path workloads.Path) bool {
		return slices.Contains(path.Services(), service)
	})
}

// durability derives from the servers' settings how many of them hold a granted lock in
// memory and on disk, and how the ledger commits. It returns nil if the path has neither a
// lock nor a ledger.
func durability(path workloads.Path, e results.Environment, settings workloads.Settings) *results.Durability {
	servers := make([]env.Server, len(e.Servers))
	ledger := ""
	for i, v := range e.Servers {
		servers[i] = env.Server{Name: v.Name, Settings: v.Settings}
		if results.RoleOf(v.Name) == results.RoleLedger && settings.Ledger {
			ledger = string(env.CommitModeOf(v.Settings))
		}
	}
	d, ok := path.Durability(servers, settings)
	if !ok && (path.Control || ledger == "") {
		return nil
	}
	return &results.Durability{Memory: d.Memory, Disk: d.Disk, Nodes: d.Nodes, Ledger: ledger}
}

// toRenewals returns the session's watchdog statistics, or nil if it has no watchdog.
func toRenewals(session *workloads.Session) *results.Renewals {
	r, ok := session.Renewals()
	if !ok {
		return nil
	}
	out := &results.Renewals{Count: r.Count, Lost: r.Lost, Failed: r.Failed}
	if r.Count > 0 {
		out.MeanNS = int64(r.Time) / r.Count
	}
	return out
}
