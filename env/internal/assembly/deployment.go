package assembly

import (
	"context"
	"net/netip"
	"slices"

	"lockcost/env"
)

// deployment is the replicated Redis of a stack, with the roles that its servers start
// in. It is empty with Spec.NoRedis.
type deployment struct {
	cluster   bool
	primaries []*server // one, or one per shard
	replicas  []*server
	sentinels []*server
}

func (d *deployment) dataNodes() []*server { return slices.Concat(d.primaries, d.replicas) }

func (d *deployment) replicasPerPrimary() int { return len(d.replicas) / len(d.primaries) }

// awaitReplication waits until WAIT counts every replica of every primary.
func (d *deployment) awaitReplication(ctx context.Context) error {
	if len(d.replicas) == 0 {
		return nil
	}
	return awaitAll(ctx, d.primaries, func(ctx context.Context, srv *server) error {
		key := "lockcost:ready" + env.SlotTag(d.slots(srv).Start)
		if err := srv.checkReplicaAcks(ctx, key, d.replicasPerPrimary()); err != nil {
			return err
		}
		// After a reconnect the primary briefly counts the old connections too.
		return srv.checkReplicasOnline(ctx, d.replicasPerPrimary())
	})
}

// awaitSentinels waits until every Sentinel monitors the primary at addr and considers
// all servers up.
func (d *deployment) awaitSentinels(ctx context.Context, addr string) error {
	return awaitAll(ctx, d.sentinels, func(ctx context.Context, srv *server) error {
		return srv.checkSentinelView(ctx, addr, len(d.replicas), len(d.sentinels)-1)
	})
}

func (d *deployment) sourceIP(srv *server) netip.Addr {
	return netip.AddrFrom4([4]byte{127, 0, 2, byte(1 + slices.Index(d.dataNodes(), srv))})
}

// slots returns a primary's equal share of the hash slots.
func (d *deployment) slots(primary *server) env.SlotRange {
	i := slices.Index(d.primaries, primary)
	return env.SlotRange{Start: i * env.SlotCount / len(d.primaries), End: (i+1)*env.SlotCount/len(d.primaries) - 1}
}

// shards returns the initial layout.
func (d *deployment) shards(addr func(*server) string) []env.Shard {
	shards := make([]env.Shard, len(d.primaries))
	for i, primary := range d.primaries {
		shards[i] = env.Shard{Primary: addr(primary), Slots: []env.SlotRange{d.slots(primary)}}
		for _, srv := range d.replicas {
			if srv.primary == primary {
				shards[i].Replicas = append(shards[i].Replicas, addr(srv))
			}
		}
	}
	return shards
}
