package assembly

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"lockcost/env"
	"lockcost/env/proxy"
)

// network implements env.Network with one proxy per route. The proxies start before the
// servers, whose configuration contains their addresses.
//
// Each replica has its own proxy to the primary. The Sentinels share one and announce its
// address as that of the original primary. They reach replicas directly. For a cluster see
// addClusterRoutes.
type network struct {
	proxyGroup
	builder *builder
	routes  map[env.Route]int // index into targets

}

var _ env.Network = (*network)(nil)

// startNetwork starts the proxies if the spec asks for them. It runs after ports are
// allocated and before any server starts.
func (b *builder) startNetwork(ctx context.Context) error {
	if !b.spec.Network {
		return nil
	}
	n := &network{
		proxyGroup: proxyGroup{stack: b.stack, name: "the stack's network", cpus: b.spec.Pin},
		builder:    b, routes: make(map[env.Route]int),
	}
	if b.cluster {
		n.addClusterRoutes()
	} else {
		for _, srv := range b.replicas {
			n.addRoute(env.Route{From: srv.Name, To: srv.primary.Name}, srv.primary.Addr)
		}
	}
	if len(b.sentinels) > 0 {
		n.addRoute(env.Route{From: env.Sentinels, To: b.primaries[0].Name}, b.primaries[0].Addr)
	}
	for _, c := range b.ensembles {
		for _, srv := range c.servers {
			if c.PeerProxy {
				n.addRoute(env.Route{From: env.Peers, To: srv.Name}, srv.Peers[0])
			}
		}
	}
	for _, client := range env.Clients {
		for _, srv := range b.lockServers() {
			n.addRoute(env.Route{From: client, To: srv.Name}, srv.Addr)
		}
	}
	if len(n.targets) == 0 {
		return errors.New("network faults need Redis or another lock service")
	}
	if err := n.start(ctx); err != nil {
		return err
	}
	b.network = n
	return nil
}

// lockServers returns all servers except Sentinels and the ledger.
func (b *builder) lockServers() []*server {
	all := slices.Concat(b.dataNodes(), b.redlockNodes)
	for _, c := range b.ensembles {
		all = append(all, c.servers...)
	}
	return all
}

// announcedAddr returns the address under which the Sentinels or the cluster know a server.
func (b *builder) announcedAddr(srv *server) string {
	switch {
	case b.network == nil:
		return srv.Addr
	case b.cluster:
		return b.network.Address(env.Peers, srv.Name)
	}
	return cmp.Or(b.network.Address(env.Sentinels, srv.Name), srv.Addr)
}

// upstreamAddr returns the address at which a replica should reach its primary.
func (b *builder) upstreamAddr(replica *server) string {
	if b.network == nil || b.cluster {
		return b.announcedAddr(replica.primary)
	}
	return b.network.Address(replica.Name, replica.primary.Name)
}

func (n *network) addRoute(route env.Route, upstream string) {
	n.routes[route] = len(n.targets)
	n.targets = append(n.targets, upstream)
}

// addr returns the listen address of a route's proxy.
func (n *network) addr(route env.Route) string { return n.process.Addr(n.routes[route]) }

func (n *network) Set(ctx context.Context, route env.Route, s env.RouteState) error {
	target, ok := n.routes[route]
	if !ok {
		return fmt.Errorf("the stack has no route from %q to %q", route.From, route.To)
	}
	if err := n.process.SetState(ctx, target, proxy.State(s)); err != nil {
		return fmt.Errorf("from %s to %s: %w", route.From, route.To, err)
	}
	return nil
}

func (n *network) Heal(ctx context.Context) error {
	var errs []error
	for route := range n.routes {
		errs = append(errs, n.Set(ctx, route, env.RouteState{}))
	}
	return errors.Join(errs...)
}

func (n *network) Redis(client string) env.Redis {
	r := n.builder.redis()
	for _, srv := range n.builder.dataNodes() {
		if addr := n.Address(client, srv.Name); addr != "" {
			r.NATMap[srv.Addr] = addr
			r.NATMap[n.builder.announcedAddr(srv)] = addr
		}
	}
	return r
}

func (n *network) Address(client, node string) string {
	route := env.Route{From: client, To: node}
	if _, ok := n.routes[route]; !ok {
		return ""
	}
	return n.addr(route)
}

func (n *network) Check(ctx context.Context) error {
	if !n.running() {
		return fmt.Errorf("the network proxy (PID %d) has exited", n.process.PID())
	}
	return checkAll(n.builder.replicas, func(srv *server) error {
		_, err := srv.checkUpstream(ctx, n.builder.upstreamAddr(srv))
		return err
	})
}
