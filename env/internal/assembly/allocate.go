package assembly

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"

	"lockcost/env"
)

// allocateAll chooses addresses and directories for all servers.
func (b *builder) allocateAll() error {
	if !b.spec.NoRedis {
		b.allocateRedis()
	}
	if b.spec.Ledger {
		inst := env.Instance{Name: "ledger", Options: ledgerOptions(b.spec)}
		if b.spec.LedgerReplica {
			inst.Options = append(inst.Options, "--server-id=1", "--log-bin=binlog")
		}
		b.ledger = b.allocate(inst, env.KindLedger, b.spec.LedgerService)
	}
	if b.spec.LedgerReplica {
		inst := env.Instance{Name: "ledger-replica", Options: []string{"--server-id=2", "--relay-log=relay"}}
		b.ledgerReplica = b.allocate(inst, env.KindLedger, nil)
	}
	b.redlockNodes = b.allocateN(b.spec.RedlockNodes, "redlock", env.KindRedis, nil)
	for _, service := range b.spec.Services.Enabled() {
		c := &ensemble{
			Service:  service,
			Ensemble: env.Ensemble{Secret: rand.Text(), Durability: b.spec.Durability, MinSession: b.spec.MinSession},
			servers:  b.allocateN(b.spec.Services[service], service.Name, env.Kind(service.Name), service),
		}
		for i, srv := range c.servers {
			srv.ready = func(ctx context.Context) error { return c.checkReady(ctx, i) }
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
func (b *builder) allocateN(n int, name string, kind env.Kind, service *env.Service) []*server {
	servers := make([]*server, n)
	for i := range servers {
		servers[i] = b.allocate(env.Instance{Name: fmt.Sprintf("%s-%d", name, i+1), Number: i + 1}, kind, service)
	}
	return servers
}

// allocate adds a server and assigns its addresses and directory. It records an error in
// allocErr.
func (b *builder) allocate(inst env.Instance, kind env.Kind, service *env.Service) *server {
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
