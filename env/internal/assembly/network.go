package assembly

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"lockcost/env"
	"lockcost/env/poll"
	"lockcost/env/proxy"
)

// network implements env.Network with one proxy per route. The proxies start before the servers, whose
// configuration contains their addresses.
//
// Each replica has its own proxy to the primary. The Sentinels share one proxy to the original primary, and
// announce that proxy's address as the primary's. They reach replicas directly. For a cluster see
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
	n := &network{b.newRouter("network faults", b.spec.Pin), b}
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
					n.addPeerRoutes(from, srv)
				}
			}
		}
	}
	for _, client := range env.Clients {
		for _, srv := range slices.Concat(b.lockServers(), b.sentinels) {
			n.add(client, srv)
		}
	}
	if len(n.routes) == 0 {
		return errors.New("network faults need Redis or another lock service")
	}
	b.network = n.router
	return n.start(ctx)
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
		return srv.checkUpstream(ctx, n.builder.upstreamAddr(srv))
	})
}

// addPeerRoutes adds the routes from one member of an ensemble to the quorum port and the election port of another.
func (n *network) addPeerRoutes(from, to *server) {
	quorum, election := env.Route{From: from.Name, To: to.Name}, env.Route{From: from.Name, To: to.Name, Bus: true}
	n.addUpstream(quorum, to.Peers[0])
	n.addUpstream(election, to.Peers[1])
	n.options.Redial[n.routes[quorum]] = time.Second // a new leader is slow to listen
	// Behind proxies, only the ZooKeeper server with the higher number dials, and only until it knows a leader. That
	// connection must wait for a server that starts later, or else that server could never join.
	n.options.Redial[n.routes[election]] = poll.NoTimeout
}

// addClusterRoutes adds routes between all pairs of nodes. A node can announce only one address, so all other
// nodes dial the same proxy, that of the route from env.Peers. The proxy tells them apart by their source IP
// address (see proxy.Options.Sources).
func (n *network) addClusterRoutes() {
	nodes := n.builder.dataNodes()
	add := func(to *server, bus bool, upstream string) {
		n.addUpstream(env.Route{From: env.Peers, To: to.Name, Bus: bus}, upstream)
		for _, from := range nodes {
			if from != to {
				n.options.Sources[len(n.routes)] = n.builder.sourceIP(from)
				n.addUpstream(env.Route{From: from.Name, To: to.Name, Bus: bus}, upstream)
			}
		}
	}
	for _, to := range nodes {
		add(to, false, to.Addr)
		add(to, true, to.Peers[0])
	}
}
