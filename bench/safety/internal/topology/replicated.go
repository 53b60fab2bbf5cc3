package topology

import (
	"context"
	"errors"
	"fmt"
	"time"

	"lockcost/bench/internal/poll"
	"lockcost/bench/internal/primary"
	"lockcost/env"
	"lockcost/results"
	"lockcost/workloads"
)

// Replicated is a Redis primary whose replicas can be promoted: a Sentinel or a Cluster.
type Replicated interface {
	Topology
	// Probe reports whether one of the nodes accepts a write, and makes it the Leader.
	Probe(ctx context.Context, nodes []string) bool
	// AwaitSwitch waits until clients can learn of a new primary, and makes it the Leader.
	AwaitSwitch(ctx context.Context, timeout time.Duration) error
	// Switches returns how often another node has become the primary.
	Switches() int
	// AwaitAgreement waits until all servers that vote in a failover name the Leader.
	AwaitAgreement(ctx context.Context) error
	// AwaitReplicas waits until the Leader has n replicas online.
	AwaitReplicas(ctx context.Context, n int, timeout time.Duration) error
}

// shard implements the part of Replicated that does not depend on who runs the failover.
type shard struct {
	servers  *Servers
	config   Config
	redis    env.Redis
	primary  string
	observer *primary.Observer
}

func openReplicated(ctx context.Context, servers *Servers, c Config) (_ Replicated, err error) {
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
	var r Replicated = &Sentinel{s}
	if s.redis.IsCluster() {
		r = &Cluster{shard: s}
	}
	if err = r.AwaitHealthy(ctx, SettleTimeout); err != nil {
		return nil, err
	}
	if s.observer, err = primary.Observe(ctx, s.redis, c.Clock.Start, requestTimeout); err != nil {
		return nil, err
	}
	if cluster, ok := r.(*Cluster); ok {
		if err := cluster.watch(ctx); err != nil {
			s.observer.Close()
			return nil, err
		}
	}
	return r, nil
}

// promoted returns the nodes that have become the primary, oldest first.
func (s *shard) promoted() (nodes []string) {
	for _, c := range s.observer.Changes() {
		if node := s.servers.nodeAt(c.To.Addr); c.Shard == 0 && node != s.servers.nodeAt(c.From.Addr) {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// Switches implements Replicated.
func (s *shard) Switches() int { return len(s.promoted()) }

// AwaitSwitch implements Replicated.
func (s *shard) AwaitSwitch(ctx context.Context, timeout time.Duration) error {
	return poll.Until(ctx, timeout, func() error {
		if nodes := s.promoted(); nodes != nil {
			s.primary = nodes[0]
			return nil
		}
		if events := s.observer.Events(); events != nil {
			return fmt.Errorf("the last event of Sentinel was %s", events[len(events)-1])
		}
		return errors.New("the primary has not changed")
	})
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
	return s.servers.redisLocks(ctx, s.primary, s.config)
}

// Blocker implements Topology. A node that is up but not yet a replica does not
// count as missing, because it is reconfigured without an operator.
func (s *shard) Blocker(ctx context.Context) results.Blocker {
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
