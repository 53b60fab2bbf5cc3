// Package durability works out where a lock and a commit are stored when a server acknowledges them.
package durability

import (
	"slices"

	"lockcost/env"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/workloads"
)

// Of derives from the servers' settings how many of them hold a granted lock in
// memory and on disk, and how the ledger commits. It returns nil if the path has neither a
// lock nor a ledger.
func Of(path workloads.Path, e results.Environment, s workloads.Settings) *latency.Durability {
	byRole := map[results.Role][]results.Server{}
	for _, server := range e.Servers {
		role := results.RoleOf(server.Name)
		byRole[role] = append(byRole[role], server)
	}
	var d latency.Durability
	if path.Service() != nil {
		d = lockDurability(path, byRole, s)
	}
	if ledger := byRole[results.RoleLedger]; ledger != nil && s.Ledger {
		d.Ledger = string(env.CommitModeOf(ledger[0].Settings))
	}
	if path.Control || d == (latency.Durability{}) {
		return nil
	}
	return &d
}

// lockDurability counts the servers that have a lock when it is granted. A replica with
// appendfsync always fsyncs before it acknowledges, so WAIT then implies that the lock is
// on its disk.
func lockDurability(path workloads.Path, byRole map[results.Role][]results.Server,
	s workloads.Settings) (d latency.Durability) {
	service := path.Service()
	nodes := byRole[results.Role(service.Name)]
	if service == workloads.Redis {
		nodes = slices.Concat(byRole[results.RolePrimary], byRole[results.RoleReplica])
		d.Memory = 1
		if path.WaitsForReplicas() {
			d.Memory += s.WaitReplicas
		}
		// A lock is stored in only one shard, so count the nodes of one. There are at least d.Memory, even if
		// the user has not given the replicas' addresses.
		d.Nodes = max(len(nodes)/max(1, len(byRole[results.RolePrimary])), d.Memory)
	} else {
		d.Nodes = len(nodes)
		if service == workloads.RedlockNodes { // Redlock's quorum also counts the nodes that are down
			d.Nodes = max(d.Nodes, s.Nodes[service.Name])
		}
		d.Memory = d.Nodes/2 + 1
	}
	synced := nodes != nil && !slices.ContainsFunc(nodes, acknowledgesBeforeFsync)
	if !service.InMemory && (synced || path.Synced()) {
		d.Disk = d.Memory
	}
	return d
}

func acknowledgesBeforeFsync(s results.Server) bool {
	if fsync, ok := s.Settings["fsync"]; ok { // all services except Redis have this setting
		return fsync != "yes"
	}
	return s.Settings["appendonly"] != "yes" || s.Settings["appendfsync"] != "always"
}
