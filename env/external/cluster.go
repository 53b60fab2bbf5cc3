package external

import (
	"context"
	"fmt"

	"github.com/redis/go-redis/v9"

	"lockcost/env"
)

// discoverCluster returns the shards of the Redis Cluster that r.Primary belongs to, with
// the addresses that it announces, or nil if it is not a cluster node.
func discoverCluster(ctx context.Context, r env.Redis) ([]env.Shard, error) {
	info, err := serverInfo(ctx, r, "Redis at "+r.Primary, r.Primary)
	enabled := info["cluster_enabled"] == "1"
	if err != nil || !enabled && r.Supports(env.CmdInfo) {
		return nil, err
	}
	c := r.Client(r.Primary)
	defer c.Close()
	shards, err := env.ReadShards(ctx, c)
	switch {
	case err == nil || !enabled: // without INFO, a slot map is the only sign of a cluster
		return shards, nil
	case redis.IsPermissionError(err):
		return nil, fmt.Errorf("no permission to read the slot map of the Redis Cluster at %s: "+
			"add +cluster|slots +asking to the user's ACL", r.Primary)
	}
	return nil, fmt.Errorf("cannot use the Redis Cluster at %s: %w; see redis-cli --cluster check", r.Primary, err)
}

// addCluster checks that every slot has a primary with the required number of replicas, and adds the nodes to s.
// An unreachable replica causes only a warning, because lock commands are never sent to replicas.
func addCluster(ctx context.Context, s *env.Stack, shards []env.Shard, required int) (err error) {
	r := s.Redis
	var primaries, replicas, reachable []string
	unassigned := env.SlotCount
	for i := range shards {
		shard := &shards[i]
		announced := shard.Primary
		shard.Primary = r.DialAddr(announced)
		if err := checkDial(ctx, "cluster primary at "+shard.Primary, r.Options(shard.Primary)); err != nil {
			return fmt.Errorf("%w; the cluster announces %s: to dial another address, add --nat-map %[2]s=HOST:PORT",
				err, announced)
		}
		if _, err := checkPrimary(ctx, r.WithShards(shards[i:]), required); err != nil {
			return err
		}
		primaries = append(primaries, shard.Primary)
		for j, announced := range shard.Replicas {
			addr := r.DialAddr(announced)
			shard.Replicas[j] = addr
			if _, err := serverInfo(ctx, r, "cluster replica at "+addr, addr); err != nil {
				s.Warnings = append(s.Warnings, fmt.Sprintf("The %v.", err))
			} else {
				reachable = append(reachable, addr)
			}
		}
		replicas = append(replicas, shard.Replicas...)
		for _, slots := range shard.Slots {
			unassigned -= slots.End - slots.Start + 1
		}
	}
	if unassigned > 0 {
		return fmt.Errorf("the Redis Cluster at %s has no primary for %d of its %d slots; see redis-cli --cluster check",
			r.Primary, unassigned, env.SlotCount)
	}
	s.Redis = r.WithShards(shards)
	addNodes(s, "primary", env.Node{Kind: env.KindRedis}, primaries, primaries)
	addNodes(s, "replica", env.Node{Kind: env.KindRedis}, replicas, reachable)
	s.Redis.Unavailable, err = probe(ctx, s.Redis) // the first probe may have hit a replica, which rejects WAIT
	return err
}
