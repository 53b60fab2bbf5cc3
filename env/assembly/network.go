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

// network has the links of a stack that can be broken, one for each way. They
// share one process, which starts before the servers, because their
// configuration contains the links' addresses.
//
// Each replica follows the primary through its own link. All Sentinels watch
// the primary through one shared link. Sentinels announce that link's address
// as the primary's, and after a failover as the old primary's. They know the
// other replicas by the replicas' own addresses.
type network struct {
	links
	primary  *server
	replicas []*server
	ways     map[env.Way]int // index of each way's target
	redis    env.Redis       // without a client's links
}

var _ env.Network = (*network)(nil)

// primaryName is the name of the primary's node.
const primaryName = "primary"

// startNetwork starts the links if the stack should have any. The servers'
// addresses are known by then, but no server is running.
func (b *builder) startNetwork(ctx context.Context) error {
	if !b.spec.Network {
		return nil
	}
	n := &network{
		links:   links{stack: b.stack, name: "the stack's network", cpus: b.spec.Pin},
		primary: b.primary, replicas: b.replicas, ways: make(map[env.Way]int),
	}
	add := func(from string, to *server, addr string) {
		n.ways[env.Way{From: from, To: to.Name}] = len(n.targets)
		n.targets = append(n.targets, addr)
	}
	for _, v := range b.replicas {
		add(v.Name, b.primary, b.primary.Addr)
	}
	if len(b.sentinels) > 0 {
		add(env.Sentinels, b.primary, b.primary.Addr)
	}
	for _, c := range b.clusters {
		for _, v := range c.servers {
			if c.PeerLink {
				add(env.Peers, v, v.Peers[0])
			}
		}
	}
	for _, client := range env.Clients {
		for _, v := range b.served() {
			add(client, v, v.Addr)
		}
	}
	if len(n.targets) == 0 {
		return errors.New("a network that can be broken, of a stack that has nobody to reach: ask for a Redis or another lock service")
	}
	if err := n.start(ctx); err != nil {
		return err
	}
	b.network = n
	return nil
}

// served returns the servers that clients dial directly, without asking
// Sentinels.
func (b *builder) served() []*server {
	var all []*server
	if b.primary != nil {
		all = append(all, b.primary)
	}
	all = slices.Concat(all, b.replicas, b.independents)
	for _, c := range b.clusters {
		all = append(all, c.servers...)
	}
	return all
}

// primaryOf returns the address at which a replica or the Sentinels should
// reach the primary.
func (b *builder) primaryOf(from string) string {
	if b.network == nil {
		return b.primary.Addr
	}
	return b.network.addr(env.Way{From: from, To: primaryName})
}

// addr returns the address to dial for a way.
func (n *network) addr(w env.Way) string { return n.process.Addr(n.ways[w]) }

func (n *network) Set(ctx context.Context, w env.Way, s env.WayState) error {
	target, ok := n.ways[w]
	if !ok {
		return fmt.Errorf("the stack has no link from %q to %q", w.From, w.To)
	}
	if err := n.process.SetState(ctx, target, proxy.State(s)); err != nil {
		return fmt.Errorf("from %s to %s: %w", w.From, w.To, err)
	}
	return nil
}

func (n *network) Mend(ctx context.Context) error {
	var errs []error
	for w := range n.ways {
		errs = append(errs, n.Set(ctx, w, env.WayState{}))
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
	for _, v := range append([]*server{n.primary}, n.replicas...) {
		w := env.Way{From: client, To: v.Name}
		if _, ok := n.ways[w]; !ok {
			return r
		}
		via[v.Addr] = n.addr(w)
	}
	announced := env.Way{From: env.Sentinels, To: n.primary.Name}
	if _, ok := n.ways[announced]; ok {
		via[n.addr(announced)] = via[n.primary.Addr]
	}
	r.Via = via
	return r
}

func (n *network) Address(client, node string) string {
	w := env.Way{From: client, To: node}
	if _, ok := n.ways[w]; !ok {
		return ""
	}
	return n.addr(w)
}

func (n *network) Check(ctx context.Context) error {
	if !n.running() {
		return fmt.Errorf("the links of the stack, process %d, have ended", n.process.PID())
	}
	return each(n.replicas, func(_ int, v *server) error {
		_, err := v.goesBy(ctx, n.addr(env.Way{From: v.Name, To: n.primary.Name}))
		return err
	})
}
