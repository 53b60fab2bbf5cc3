package workloads

import (
	"cmp"
	"slices"

	"lockcost/env"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/etcd"
	"lockcost/workloads/lock/postgres"
	"lockcost/workloads/lock/zookeeper"
)

// The Redis deployments that env starts itself: a replicated one, and the independent
// nodes of Redlock.
var (
	Redis        = &lock.Service{ServerKind: &env.ServerKind{Name: "redis", Title: "Redis"}}
	RedlockNodes = &lock.Service{ServerKind: &env.ServerKind{Name: "redlock", Title: "independent Redis"}, Nodes: 5}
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

// NeedsProxy reports whether a proxy is needed to add an RTT to the path's lock. That is the case for lock
// libraries and for services other than Redis, because Settings.RedisRTT applies only to lockcost's own Redis
// clients.
func (p Path) NeedsProxy() bool {
	return p.client != nil ||
		slices.ContainsFunc(p.Services(), func(s *lock.Service) bool { return s != Redis && s != RedlockNodes })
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
				Services: env.Services{service.ServerKind: cmp.Or(s.Nodes[service.Name], service.Nodes)}})
		}
	}
	if p.waitsForReplicas {
		spec.Replicas = s.WaitReplicas
	}
	return spec
}
