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
	*router
	builder *builder
}

var _ env.Network = (*network)(nil)

// startNetwork starts the proxies if the spec asks for them. It runs after ports are
// allocated and before any server starts.
func (b *builder) startNetwork(ctx context.Context) error {
	if !b.spec.Network {
		return nil
	}
	n := &network{b.newRouter("network faults"), b}
	if b.cluster {
		n.addClusterRoutes()
	} else {
		for _, srv := range b.replicas {
			n.add(srv.Name, srv.primary)
		}
	}
	if len(b.sentinels) > 0 {
		n.add(env.Sentinels, b.primaries[0])
	}
	for _, c := range b.ensembles {
		for _, srv := range c.servers {
			if c.PeerProxy {
				n.addUpstream(env.Route{From: env.Peers, To: srv.Name}, srv.Peers[0])
			}
			for _, from := range c.servers {
				if c.PeerRoutes && from != srv {
					n.options.Redial = append(n.options.Redial, len(n.options.Targets)) // a new leader listens late
					n.addUpstream(env.Route{From: from.Name, To: srv.Name}, srv.Peers[0])
					n.addUpstream(env.Route{From: from.Name, To: srv.Name, Bus: true}, srv.Peers[1])
				}
			}
		}
	}
	for _, client := range env.Clients {
		for _, srv := range b.lockServers() {
			n.add(client, srv)
		}
	}
	if len(n.routes) == 0 {
		return errors.New("network faults need Redis or another lock service")
	}
	b.network = n
	return n.start(ctx)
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

// advertisePeer sets the address at which the other members reach a server's first peer
// port: its proxy, if it has one.
func (b *builder) advertisePeer(srv *server) {
	srv.AdvertisedPeer = srv.Peers[0]
	if b.network == nil {
		return
	}
	bus := srv.kind == env.KindRedis
	if target, ok := b.network.routes[env.Route{From: env.Peers, To: srv.Name, Bus: bus}]; ok {
		srv.AdvertisedPeer = b.network.Addr(target)
	}
}

// via returns a member's proxies to the other members.
func (n *network) via(from *server, members []*server) map[string][]string {
	all := map[string][]string{}
	for _, to := range members {
		for _, bus := range []bool{false, true} {
			if target, ok := n.routes[env.Route{From: from.Name, To: to.Name, Bus: bus}]; ok {
				all[to.Name] = append(all[to.Name], n.Addr(target))
			}
		}
	}
	return all
}

func (n *network) Set(ctx context.Context, route env.Route, s env.RouteState) error {
	target, ok := n.routes[route]
	if !ok {
		return fmt.Errorf("the stack has no route from %q to %q", route.From, route.To)
	}
	if err := n.SetState(ctx, target, proxy.State(s)); err != nil {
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

func (n *network) Check(ctx context.Context) error {
	if err := n.checkRunning(); err != nil {
		return err
	}
	return checkAll(n.builder.replicas, func(srv *server) error {
		_, err := srv.checkUpstream(ctx, n.builder.upstreamAddr(srv))
		return err
	})
}
