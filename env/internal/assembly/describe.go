package assembly

import "lockcost/env"

// describe returns the public view of the stack.
func (b *builder) describe() *env.Stack {
	d := &env.Stack{
		Owned:         true,
		Ledger:        b.ledgerDSN,
		LedgerReplica: b.replication,
		Faults:        b.stack,
		Close:         b.stack.Close,
		Redis:         b.redis(),

		RedlockNodes: addrs(b.redlockNodes),
		Services:     map[string]env.Access{},
		Durability:   b.spec.Durability,
		MinSession:   b.spec.MinSession,
	}
	for _, c := range b.ensembles {
		d.Services[c.Name] = c.access()
	}
	for _, srv := range b.servers {
		d.Nodes = append(d.Nodes, srv.node())
	}
	if b.spec.Delays {
		d.Delayer = b.delayer()
	}
	if b.network != nil {
		d.Network = b.network
	}
	return d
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
