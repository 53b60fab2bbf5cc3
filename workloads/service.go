package workloads

import (
	"cmp"
	"slices"
	"strings"

	"lockcost/env"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/etcd"
	"lockcost/workloads/lock/postgres"
	"lockcost/workloads/lock/zookeeper"
)

// The Redis deployments that env starts itself: a replicated one, and the independent
// nodes of Redlock.
var (
	Redis        = &lock.Service{Service: &env.Service{Name: "redis", Title: "Redis"}}
	RedlockNodes = &lock.Service{Service: &env.Service{Name: "redlock", Title: "independent Redis"}, Nodes: 5}
)

// Services returns the lock services other than Redis. To add one, create a package under
// workloads/lock and list it here.
func Services() []*lock.Service {
	return []*lock.Service{
		etcd.Service,
		zookeeper.Service,
		postgres.Service,
	}
}

// Service returns the service that the path's locks come from; nil for none.
func (p Path) Service() *lock.Service { return p.service }

// Services returns all services that the path uses besides the ledger. The one
// for its locks comes first.
func (p Path) Services() []*lock.Service {
	var all []*lock.Service
	if p.service != nil {
		all = append(all, p.service)
	}
	if minter := p.minter(); minter != nil && minter != p.service {
		all = append(all, minter)
	}
	return all
}

// minter returns the service that mints the tokens; nil if they come with the
// lock or from the ledger.
func (p Path) minter() *lock.Service {
	for _, service := range Services() {
		if service.Name == p.value("token") {
			return service
		}
	}
	return nil
}

// Needs returns the stack that the path requires.
func (p Path) Needs(s Settings) env.Spec {
	spec := env.Spec{NoRedis: true, Ledger: s.Ledger || p.NeedsLedger()}
	for _, service := range p.Services() {
		switch service {
		case Redis:
			spec.NoRedis = false
		case RedlockNodes:
			spec.RedlockNodes = cmp.Or(s.Nodes[service.Name], service.Nodes)
		default:
			spec = spec.Merge(env.Spec{NoRedis: true,
				Services: env.Services{service.Service: cmp.Or(s.Nodes[service.Name], service.Nodes)}})
		}
	}
	if p.waitsForReplicas {
		spec.Replicas = s.WaitReplicas
	}
	return spec
}

// Durability describes how many servers store a lock at the time it is granted.
type Durability struct {
	Memory int // servers that have it, at least in memory
	Disk   int // those that have also fsynced it
	Nodes  int // all servers of the service
}

// Durability derives the path's durability from the servers' settings. ok is false for a
// path without locks. A replica with appendfsync always fsyncs before it acknowledges, so
// WAIT then implies that the lock is on its disk.
func (p Path) Durability(servers []env.Server, s Settings) (d Durability, ok bool) {
	switch {
	case p.Control || p.service == nil:
		return d, false
	case p.service == Redis:
		nodes := withRole(servers, "primary", "replica")
		shards := max(1, len(withRole(servers, "primary"))) // a lock lives in only one of them
		d = Durability{Memory: 1, Nodes: len(nodes) / shards}
		if p.waitsForReplicas {
			d.Memory += s.WaitReplicas
			d.Nodes = max(d.Nodes, d.Memory) // the user may not have given the replicas' addresses
		}
		if p.needsFsync || all(nodes, fsyncsEachWrite) {
			d.Disk = d.Memory
		}
	case p.service == RedlockNodes: // the quorum counts nodes that are down too
		d = majority(withRole(servers, "redlock"), s.Nodes[RedlockNodes.Name])
	default:
		d = majority(withRole(servers, p.service.Name), 0)
	}
	if p.service.InMemory {
		d.Disk = 0
	}
	return d, true
}

// majority returns the durability of a quorum write to max(len(nodes), minNodes) servers.
func majority(nodes []env.Server, minNodes int) Durability {
	n := max(len(nodes), minNodes)
	d := Durability{Nodes: n, Memory: n/2 + 1}
	if all(nodes, fsyncsEachWrite) {
		d.Disk = d.Memory
	}
	return d
}

// fsyncsEachWrite reports whether a server fsyncs each write before it replies.
func fsyncsEachWrite(v env.Server) bool {
	if fsync, ok := v.Settings["fsync"]; ok { // all services except Redis
		return fsync == "yes"
	}
	return v.Settings["appendonly"] == "yes" && v.Settings["appendfsync"] == "always"
}

// withRole returns the servers with these names, ignoring their numbers.
func withRole(servers []env.Server, roles ...string) []env.Server {
	var found []env.Server
	for _, v := range servers {
		if role, _, _ := strings.Cut(v.Name, "-"); slices.Contains(roles, role) {
			found = append(found, v)
		}
	}
	return found
}

func all(servers []env.Server, is func(env.Server) bool) bool {
	return len(servers) > 0 && !slices.ContainsFunc(servers, func(v env.Server) bool { return !is(v) })
}
