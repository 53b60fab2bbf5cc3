package assembly

import (
	"context"
	"crypto/rand"

	"lockcost/env"
)

// allocateAll chooses addresses and directories for all servers.
func (b *builder) allocateAll() (err error) {
	if !b.spec.NoRedis {
		if err := b.allocateRedis(); err != nil {
			return err
		}
	}
	if b.spec.Ledger {
		b.ledger, err = b.allocate("ledger", 0, env.KindLedger, b.spec.LedgerService, ledgerOptions(b.spec)...)
		if err != nil {
			return err
		}
	}
	if b.redlockNodes, err = b.allocateN(b.spec.RedlockNodes, "redlock", env.KindRedis, nil); err != nil {
		return err
	}
	for _, service := range b.spec.Services.Enabled() {
		c := &ensemble{Service: service, Ensemble: env.Ensemble{
			Secret: rand.Text(), Durability: b.spec.Durability, MinSession: b.spec.MinSession,
		}}
		if c.servers, err = b.allocateN(b.spec.Services[service], service.Name, env.Kind(service.Name), service); err != nil {
			return err
		}
		for i, srv := range c.servers {
			srv.ready = func(ctx context.Context) error { return c.checkReady(ctx, i) }
		}
		b.ensembles = append(b.ensembles, c)
	}
	return nil
}

// allocateN allocates the servers name-1 to name-n.
func (b *builder) allocateN(n int, name string, kind env.Kind, service *env.Service) ([]*server, error) {
	var servers []*server
	for i := range n {
		srv, err := b.allocate(name, i+1, kind, service)
		if err != nil {
			return nil, err
		}
		servers = append(servers, srv)
	}
	return servers, nil
}

func (b *builder) allocateRedis() (err error) {
	b.cluster = b.spec.Topology == env.TopologyCluster
	if b.cluster {
		b.primaries, err = b.allocateN(env.ClusterShards, "primary", env.KindRedis, nil)
	} else {
		b.primaries = make([]*server, 1)
		b.primaries[0], err = b.allocate("primary", 0, env.KindRedis, nil)
	}
	if err != nil {
		return err
	}
	if b.replicas, err = b.allocateN(len(b.primaries)*b.spec.Replicas, "replica", env.KindRedis, nil); err != nil {
		return err
	}
	for i, srv := range b.replicas {
		srv.primary = b.primaries[i/b.spec.Replicas]
	}
	if b.cluster {
		return b.allocateBusPorts()
	}
	b.sentinels, err = b.allocateN(b.spec.Sentinels, "sentinel", env.KindSentinel, nil)
	return err
}
