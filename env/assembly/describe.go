package assembly

import "lockcost/env"

// describe returns the public view of the stack.
func (b *builder) describe() *env.Stack {
	d := &env.Stack{
		Owned:  true,
		Ledger: b.ledgerDSN,
		Faults: b.stack,
		Close:  b.stack.Close,
		Redis:  b.redis(),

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
		b.network.redis = d.Redis
		d.Network = b.network
	}
	return d
}

// redis returns the addresses of the Redis servers and Sentinels.
func (b *builder) redis() env.Redis {
	var r env.Redis
	if b.primary == nil {
		return r
	}
	r.Primary = b.primary.Addr
	r.Replicas, r.Sentinels = addrs(b.replicas), addrs(b.sentinels)
	if len(b.sentinels) > 0 {
		r.MasterName = masterName
	}
	if b.network != nil && len(b.sentinels) > 0 {
		r.Via = map[string]string{b.primaryAddrFor(env.Sentinels): b.primary.Addr} // Sentinels announce their proxy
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
