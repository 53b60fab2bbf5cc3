package assembly

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"lockcost/env"
	"lockcost/env/proxy"
)

// network implements env.Network with one proxy per route. The proxies start before the
// servers, whose configuration contains their addresses.
//
// Each replica has its own proxy to the primary. The Sentinels share one and announce its
// address as that of the original primary. They reach replicas directly.
type network struct {
	proxyGroup
	primary  *server
	replicas []*server
	routes   map[env.Route]int // index into targets
	redis    env.Redis         // without client proxies
}

var _ env.Network = (*network)(nil)

const primaryName = "primary"

// startNetwork starts the proxies if the spec asks for them. It runs after ports are
// allocated and before any server starts.
func (b *builder) startNetwork(ctx context.Context) error {
	if !b.spec.Network {
		return nil
	}
	n := &network{
		proxyGroup: proxyGroup{stack: b.stack, name: "the stack's network", cpus: b.spec.Pin},
		primary:    b.primary, replicas: b.replicas, routes: make(map[env.Route]int),
	}
	add := func(from string, to *server, addr string) {
		n.routes[env.Route{From: from, To: to.Name}] = len(n.targets)
		n.targets = append(n.targets, addr)
	}
	for _, srv := range b.replicas {
		add(srv.Name, b.primary, b.primary.Addr)
	}
	if len(b.sentinels) > 0 {
		add(env.Sentinels, b.primary, b.primary.Addr)
	}
	for _, c := range b.ensembles {
		for _, srv := range c.servers {
			if c.PeerProxy {
				add(env.Peers, srv, srv.Peers[0])
			}
		}
	}
	for _, client := range env.Clients {
		for _, srv := range b.lockServers() {
			add(client, srv, srv.Addr)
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
	var all []*server
	if b.primary != nil {
		all = append(all, b.primary)
	}
	all = slices.Concat(all, b.replicas, b.redlockNodes)
	for _, c := range b.ensembles {
		all = append(all, c.servers...)
	}
	return all
}

// primaryAddrFor returns the address at which a replica or the Sentinels should
// reach the primary.
func (b *builder) primaryAddrFor(from string) string {
	if b.network == nil {
		return b.primary.Addr
	}
	return b.network.addr(env.Route{From: from, To: primaryName})
}

// addr returns the listen address of a route's proxy.
func (n *network) addr(w env.Route) string { return n.process.Addr(n.routes[w]) }

func (n *network) Set(ctx context.Context, w env.Route, s env.RouteState) error {
	target, ok := n.routes[w]
	if !ok {
		return fmt.Errorf("the stack has no route from %q to %q", w.From, w.To)
	}
	if err := n.process.SetState(ctx, target, proxy.State(s)); err != nil {
		return fmt.Errorf("from %s to %s: %w", w.From, w.To, err)
	}
	return nil
}

func (n *network) Heal(ctx context.Context) error {
	var errs []error
	for w := range n.routes {
		errs = append(errs, n.Set(ctx, w, env.RouteState{}))
	}
	return errors.Join(errs...)
}

func (n *network) Redis(client string) env.Redis {
	r := n.redis
	if n.primary == nil {
		return r
	}
	via := maps.Clone(r.Via)
	if via == nil {
		via = make(map[string]string)
	}
	for _, srv := range append([]*server{n.primary}, n.replicas...) {
		w := env.Route{From: client, To: srv.Name}
		if _, ok := n.routes[w]; !ok {
			return r
		}
		via[srv.Addr] = n.addr(w)
	}
	announced := env.Route{From: env.Sentinels, To: n.primary.Name}
	if _, ok := n.routes[announced]; ok {
		via[n.addr(announced)] = via[n.primary.Addr]
	}
	r.Via = via
	return r
}

func (n *network) Address(client, node string) string {
	w := env.Route{From: client, To: node}
	if _, ok := n.routes[w]; !ok {
		return ""
	}
	return n.addr(w)
}

func (n *network) Check(ctx context.Context) error {
	if !n.running() {
		return fmt.Errorf("the network proxy (PID %d) has exited", n.process.PID())
	}
	return checkAll(n.replicas, func(_ int, srv *server) error {
		_, err := srv.checkUpstream(ctx, n.addr(env.Route{From: srv.Name, To: n.primary.Name}))
		return err
	})
}
