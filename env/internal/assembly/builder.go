package assembly

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"slices"

	"lockcost/env"
)

// builder starts the servers of one stack.
type builder struct {
	*stack
	spec  env.Spec
	watch func(*server) // aborts startup if the server exits meanwhile

	allocErr error // the first error of allocate

	deployment

	ledger        *server // nil if the stack has no ledger
	ledgerDSN     string
	ledgerReplica *server // nil if the ledger has no replica
	replication   *env.LedgerReplica
	ledgerLink    *delayedLink // nil unless it adds an RTT to ledgerReplica
	redlockNodes  []*server
	ensembles     []*ensemble
	network       *router // nil without network faults
}

// ensemble is the servers of one lock service.
type ensemble struct {
	*env.ServerKind
	env.Ensemble // filled in when they start
	servers      []*server
}

// allocateAll chooses addresses and directories for all servers.
func (b *builder) allocateAll() error {
	if !b.spec.NoRedis {
		b.allocateRedis()
	}
	if b.spec.Ledger {
		b.allocateLedger()
	}
	b.redlockNodes = b.allocateN(b.spec.RedlockNodes, "redlock", env.KindRedis, nil)
	for _, service := range b.spec.Services.Enabled() {
		c := &ensemble{
			ServerKind: service,
			Ensemble:   env.Ensemble{Secret: rand.Text(), Durability: b.spec.Durability, MinSession: b.spec.MinSession},
			servers:    b.allocateN(b.spec.Services[service], service.Name, env.Kind(service.Name), service),
		}
		for i, srv := range c.servers {
			srv.ready = func(ctx context.Context) error {
				ctx, cancel := context.WithTimeoutCause(ctx, probeTimeout, fmt.Errorf("no reply within %v", probeTimeout))
				defer cancel()
				return c.Ready(ctx, c.Servers[i], c.Ensemble)
			}
		}
		b.ensembles = append(b.ensembles, c)
	}
	return b.allocErr
}

func (b *builder) allocateRedis() {
	b.cluster = b.spec.Topology == env.TopologyCluster
	if b.cluster {
		b.primaries = b.allocateN(env.ClusterShards, "primary", env.KindRedis, nil)
	} else {
		b.primaries = []*server{b.allocate(env.Instance{Name: "primary"}, env.KindRedis, nil)}
	}
	b.replicas = b.allocateN(len(b.primaries)*b.spec.Replicas, "replica", env.KindRedis, nil)
	for i, srv := range b.replicas {
		srv.primary = b.primaries[i/b.spec.Replicas]
	}
	if !b.cluster {
		b.sentinels = b.allocateN(b.spec.Sentinels, "sentinel", env.KindSentinel, nil)
		return
	}
	// The default port of the cluster bus, the client port plus 10000, might be in use.
	for _, srv := range b.dataNodes() {
		srv.Peers = []string{b.allocateAddr()}
	}
}

// allocateN allocates the servers name-1 to name-n.
func (b *builder) allocateN(n int, name string, kind env.Kind, service *env.ServerKind) []*server {
	servers := make([]*server, n)
	for i := range servers {
		servers[i] = b.allocate(env.Instance{Name: fmt.Sprintf("%s-%d", name, i+1), Number: i + 1}, kind, service)
	}
	return servers
}

// allocate adds a server and assigns its addresses and directory. It records an error in
// allocErr.
func (b *builder) allocate(inst env.Instance, kind env.Kind, service *env.ServerKind) *server {
	srv := &server{Instance: inst, kind: kind, service: service}
	srv.Addr = b.allocateAddr()
	if service != nil {
		for range service.PeerPorts {
			srv.Peers = append(srv.Peers, b.allocateAddr())
		}
	}
	if kind == env.KindRedis || kind == env.KindSentinel {
		srv.ready = srv.checkRedis
	}
	var err error
	if srv.runner, err = b.host.Prepare(&srv.Instance, kind, service); err != nil {
		b.allocErr = cmp.Or(b.allocErr, fmt.Errorf("%s: %w", srv.Name, err))
	}
	b.servers = append(b.servers, srv)
	return srv
}

func (b *builder) allocateAddr() string {
	addr, err := freeAddr()
	b.allocErr = cmp.Or(b.allocErr, err)
	return addr
}

// launchAll starts servers concurrently, and waits until they are ready.
func (b *builder) launchAll(ctx context.Context, servers []*server, config func(*server) string) error {
	return forEach(ctx, servers, func(ctx context.Context, srv *server) error {
		srv.config = config(srv)
		if err := b.start(ctx, srv); err != nil {
			return err
		}
		go b.watch(srv)
		return srv.await(ctx, srv.ready)
	})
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

// redis returns the addresses of the Redis servers and Sentinels.
func (b *builder) redis() env.Redis {
	var r env.Redis
	switch {
	case b.cluster:
		r = r.WithShards(b.shards(func(srv *server) string { return srv.Addr }))
	case !b.spec.NoRedis:
		r = env.Redis{Primary: b.primaries[0].Addr, Replicas: addrs(b.replicas), Sentinels: addrs(b.sentinels)}
	}
	if len(b.sentinels) > 0 {
		r.MasterName = masterName
	}
	if b.network != nil {
		r.NATMap = map[string]string{}
		for _, srv := range b.dataNodes() {
			if announced := b.announcedAddr(srv); announced != srv.Addr {
				r.NATMap[announced] = srv.Addr
			}
		}
	}
	return r
}

func addrs(servers []*server) []string {
	var list []string
	for _, srv := range servers {
		list = append(list, srv.Addr)
	}
	return list
}
