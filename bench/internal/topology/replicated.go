package topology

import (
	"context"
	"fmt"
	"time"

	"lockcost/bench/internal/poll"
	"lockcost/env"
	"lockcost/results"
	"lockcost/workloads"
)

// Replicated is a Redis primary whose replicas can be promoted: a Sentinel or a Cluster.
type Replicated interface {
	Topology
	// Probe reports whether one of the nodes accepts a write, and makes it the Leader.
	Probe(ctx context.Context, nodes []string) bool
	// AwaitSwitch waits until clients can learn of a primary other than old.
	AwaitSwitch(ctx context.Context, old string, afterNS int64, timeout time.Duration) error
	// AwaitAgreement waits until all servers that vote in a failover name the Leader.
	AwaitAgreement(ctx context.Context) error
	// AwaitReplicas waits until the Leader has n replicas online.
	AwaitReplicas(ctx context.Context, n int, timeout time.Duration) error
}

// shard implements the part of Replicated that does not depend on who runs the failover.
type shard struct {
	servers *Servers
	config  Config
	redis   env.Redis
	primary string // "" after a failover that promoted nobody
}

func openReplicated(ctx context.Context, servers *Servers, c Config) (Replicated, error) {
	s := &shard{servers: servers, config: c, redis: servers.stack.Redis, primary: servers.Primary()}
	if c.MinReplicas {
		if err := s.requireReplicas(ctx); err != nil {
			return nil, err
		}
	}
	if c.Path.Synced() {
		if err := env.AppendFsync(ctx, servers.stack, true); err != nil {
			return nil, err
		}
	}
	if s.redis.IsCluster() {
		return openCluster(ctx, s)
	}
	return openSentinel(ctx, s)
}

// requireReplicas applies Config.MinReplicas so that it survives a restart.
func (s *shard) requireReplicas(ctx context.Context) error {
	for _, node := range s.servers.Of(workloads.Redis) {
		c := s.servers.Redis(node)
		for _, name := range []string{"min-replicas-max-lag", "min-replicas-to-write"} {
			if err := c.ConfigSet(ctx, name, "1").Err(); err != nil {
				return fmt.Errorf("%s of %s: %w", name, node, err)
			}
		}
		if err := c.ConfigRewrite(ctx).Err(); err != nil {
			return fmt.Errorf("CONFIG REWRITE on %s: %w", node, err)
		}
	}
	return nil
}

// Leader implements Topology.
func (s *shard) Leader() string { return s.primary }

// Locks returns the locks on the current primary.
func (s *shard) Locks(ctx context.Context) (Locks, error) {
	if s.primary == "" {
		return nil, ErrNoPrimary
	}
	return s.servers.redisLocks(ctx, s.primary, s.config)
}

// Blocker implements Topology. A node that is up but not yet a replica does not
// count as missing, because it is reconfigured without an operator.
func (s *shard) Blocker(ctx context.Context) results.Blocker {
	if s.primary == "" {
		return results.BlockedByNoPrimary
	}
	if !s.config.Path.Replicated() && !s.config.MinReplicas {
		return results.BlockedByError
	}
	for _, node := range s.servers.Of(workloads.Redis) {
		if node != s.primary && s.servers.Redis(node).Ping(ctx).Err() == nil {
			return results.BlockedByError
		}
	}
	return results.BlockedByNoReplica
}

// AwaitReplicas waits until the primary reports n replicas as online.
func (s *shard) AwaitReplicas(ctx context.Context, n int, timeout time.Duration) error {
	return poll.Until(ctx, timeout, func() error {
		info, err := s.servers.Info(ctx, s.primary, "replication")
		if err != nil {
			return err
		}
		if online := env.OnlineReplicas(info); online < n {
			return fmt.Errorf("%d of %d replicas are online", online, n)
		}
		return nil
	})
}

// Probe reports whether one of the nodes accepts a write. That node is the primary
// from then on.
func (s *shard) Probe(ctx context.Context, nodes []string) bool {
	for _, node := range nodes {
		if s.servers.Redis(node).Set(ctx, s.config.Prefix+"probe", 1, time.Second).Err() == nil {
			s.primary = node
			return true
		}
	}
	return false
}
