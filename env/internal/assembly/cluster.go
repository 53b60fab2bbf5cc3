package assembly

import (
	"context"
	"fmt"
	"slices"

	"lockcost/env"
)

func (b *builder) clusterConfig(srv *server) string {
	config := b.redisConfig(srv) + fmt.Sprintf(
		"cluster-enabled yes\ncluster-port %s\ncluster-node-timeout %d\ncluster-announce-ip %s\n",
		portOf(srv.Peers[0]), milliseconds(defaultDownAfter), loopbackIP)
	if b.network != nil {
		config += fmt.Sprintf("bind-source-addr %s\ncluster-announce-port %s\ncluster-announce-bus-port %s\n",
			b.sourceIP(srv), portOf(b.announcedAddr(srv)), portOf(srv.AdvertisedPeer))
	}
	return config
}

// startCluster does what redis-cli --cluster create does, but with a fixed assignment of
// replicas to primaries.
func (b *builder) startCluster(ctx context.Context) error {
	for _, srv := range b.dataNodes() {
		b.advertisePeer(srv)
	}
	if err := b.launchAll(ctx, b.dataNodes(), b.clusterConfig); err != nil {
		return err
	}
	shards := b.shards(b.announcedAddr)
	for i, srv := range b.dataNodes() {
		// The primaries need the highest epochs, because a replica reports its primary's epoch in
		// gossip, and Valkey 9 ignores a node whose epoch has decreased.
		err := srv.do(ctx, "CLUSTER", "SET-CONFIG-EPOCH", len(b.dataNodes())-i)
		if err == nil && i < len(shards) {
			err = srv.do(ctx, "CLUSTER", "ADDSLOTSRANGE", shards[i].Slots[0].Start, shards[i].Slots[0].End)
		}
		if err != nil {
			return err
		}
	}
	if err := b.meet(ctx, b.announcedAddr); err != nil {
		return err
	}
	// CLUSTER REPLICATE fails until the handshake with the primary is complete.
	err := awaitAll(ctx, b.replicas, func(ctx context.Context, srv *server) error {
		c := srv.primary.client()
		defer c.Close()
		id, err := c.ClusterMyID(ctx).Result()
		if err != nil {
			return err
		}
		return srv.do(ctx, "CLUSTER", "REPLICATE", id)
	})
	if err != nil {
		return err
	}
	if err := b.awaitReplication(ctx); err != nil {
		return err
	}
	if err := b.converge(ctx, b.announcedAddr); err != nil || b.spec.DownAfter == 0 {
		return err
	}
	// Set the timeout last: a short one could trigger a failover during the initial sync.
	return forEach(ctx, b.dataNodes(), func(ctx context.Context, srv *server) error {
		if err := srv.do(ctx, "CONFIG", "SET", "cluster-node-timeout", milliseconds(b.spec.DownAfter)); err != nil {
			return err
		}
		return srv.do(ctx, "CONFIG", "REWRITE")
	})
}

// announce changes the addresses that the primaries announce. REPLICAOF is not allowed in
// a cluster, so this is the only way to route replication through a proxy.
func (d *deployment) announce(ctx context.Context, addr func(*server) string) error {
	for _, srv := range d.primaries {
		if err := srv.do(ctx, "CONFIG", "SET", "cluster-announce-port", portOf(addr(srv))); err != nil {
			return err
		}
	}
	return d.converge(ctx, addr)
}

// meet sends CLUSTER MEET between all pairs of nodes.
func (d *deployment) meet(ctx context.Context, addr func(*server) string) error {
	return forEach(ctx, d.dataNodes(), func(ctx context.Context, srv *server) error {
		for _, peer := range d.dataNodes() {
			if peer == srv {
				continue
			}
			if err := srv.do(ctx, "CLUSTER", "MEET", loopbackIP, portOf(addr(peer)), portOf(peer.AdvertisedPeer)); err != nil {
				return err
			}
		}
		return nil
	})
}

// converge waits until every node reports the initial layout at the given addresses.
func (d *deployment) converge(ctx context.Context, addr func(*server) string) error {
	want := d.shards(addr)
	check := func(ctx context.Context, srv *server) error { return srv.checkClusterView(ctx, want) }
	if forEach(ctx, d.dataNodes(), check) == nil {
		return nil
	}
	// A new handshake spreads roles and addresses at once. Gossip would take up to half
	// the node timeout.
	if err := d.meet(ctx, addr); err != nil {
		return err
	}
	return awaitAll(ctx, d.dataNodes(), check)
}

func (srv *server) checkClusterView(ctx context.Context, want []env.Shard) error {
	c := srv.client()
	defer c.Close()
	if err := env.CheckClusterState(ctx, c); err != nil {
		return err
	}
	got, err := env.ReadShards(ctx, c)
	same := func(a, b env.Shard) bool { return a.Primary == b.Primary && len(a.Replicas) == len(b.Replicas) }
	if err == nil && !slices.EqualFunc(got, want, same) {
		return fmt.Errorf("CLUSTER SLOTS is %v, want %v", got, want)
	}
	return err
}
