package topology

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/redis/go-redis/v9"

	"lockcost/bench/internal/poll"
	"lockcost/env"
	"lockcost/results"
	"lockcost/workloads"
)

// Sentinel is a Redis primary with replicas and Sentinels.
type Sentinel struct {
	servers *Servers
	config  Config
	redis   env.Redis
	events  *watcher
	primary string // "" after a failover that promoted nobody
}

func openSentinel(ctx context.Context, servers *Servers, c Config) (_ Topology, err error) {
	s := &Sentinel{servers: servers, config: c, redis: servers.stack.Redis, primary: Primary}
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
	if err := s.AwaitHealthy(ctx, SettleTimeout); err != nil {
		return nil, err
	}
	if s.events, err = watch(ctx, s.redis, c.Clock.Now); err != nil {
		return nil, err
	}
	return s, nil
}

// requireReplicas applies Config.MinReplicas so that it survives a restart.
func (s *Sentinel) requireReplicas(ctx context.Context) error {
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
func (s *Sentinel) Leader() string { return s.primary }

// AwaitHealthy implements Topology.
func (s *Sentinel) AwaitHealthy(ctx context.Context, timeout time.Duration) error {
	if err := s.AwaitReplicas(ctx, len(s.redis.Replicas), timeout); err != nil {
		return err
	}
	return s.AwaitAgreement(ctx)
}

// Failovers implements Topology.
func (s *Sentinel) Failovers(context.Context) (int64, error) {
	return s.events.count(failoverTried), nil
}

// Milestones implements Topology.
func (s *Sentinel) Milestones(afterNS int64) map[results.Timing]int64 {
	reached := map[results.Timing]int64{}
	for stage, name := range map[results.Timing]string{
		results.Detected: objectivelyDown, results.Elected: leaderElected,
		results.Promoted: replicaPromoted, results.Announced: primarySwitched,
	} {
		if e, ok := s.events.first(afterNS, name); ok {
			reached[stage] = e.at
		}
	}
	return reached
}

// Locks returns the locks on the current primary.
func (s *Sentinel) Locks(ctx context.Context) (Locks, error) {
	if s.primary == "" {
		return nil, ErrNoPrimary
	}
	return s.servers.redisLocks(ctx, s.primary, s.config)
}

// Blocker implements Topology. A node that is up but not yet a replica does not
// count as missing, because Sentinel reconfigures it without an operator.
func (s *Sentinel) Blocker(ctx context.Context) results.Blocker {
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

// Close implements Topology.
func (s *Sentinel) Close() { s.events.close() }

// AwaitReplicas waits until the primary reports n replicas as online.
func (s *Sentinel) AwaitReplicas(ctx context.Context, n int, timeout time.Duration) error {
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

// AwaitAgreement waits until every Sentinel names the current primary.
func (s *Sentinel) AwaitAgreement(ctx context.Context) error {
	return s.awaitAll(ctx, SettleTimeout, func(c *redis.SentinelClient) error {
		at, err := c.GetMasterAddrByName(ctx, s.redis.MasterName).Result()
		if err != nil {
			return err
		}
		if reported := s.servers.nodeAt(net.JoinHostPort(at[0], at[1])); reported != s.primary {
			return fmt.Errorf("it names %s as the primary, not %s", reported, s.primary)
		}
		return nil
	})
}

// AwaitReplicaField waits until every Sentinel reports a value for a replica in
// SENTINEL REPLICAS. Sentinel refreshes most fields every 10 s.
func (s *Sentinel) AwaitReplicaField(ctx context.Context, node, field, want string) error {
	_, port, err := net.SplitHostPort(s.servers.Addr(node))
	if err != nil {
		return err
	}
	return s.awaitAll(ctx, RecoveryTimeout, func(c *redis.SentinelClient) error {
		replicas, err := c.Replicas(ctx, s.redis.MasterName).Result()
		if err != nil {
			return err
		}
		for _, r := range replicas {
			if r["port"] == port && r[field] == want {
				return nil
			}
		}
		return fmt.Errorf("it does not report %s with %s %s", node, field, want)
	})
}

// awaitAll waits until check has succeeded on every Sentinel.
func (s *Sentinel) awaitAll(ctx context.Context, timeout time.Duration, check func(*redis.SentinelClient) error) error {
	for _, addr := range s.redis.Sentinels {
		c := redis.NewSentinelClient(s.redis.SentinelOptions(addr))
		err := poll.Until(ctx, timeout, func() error { return check(c) })
		_ = c.Close()
		if err != nil {
			return fmt.Errorf("the Sentinel on %s: %w", addr, err)
		}
	}
	return nil
}

// Probe reports whether one of the nodes accepts a write. That node is the primary
// from then on.
func (s *Sentinel) Probe(ctx context.Context, nodes []string) bool {
	for _, node := range nodes {
		if s.servers.Redis(node).Set(ctx, s.config.Prefix+"probe", 1, time.Second).Err() == nil {
			s.primary = node
			return true
		}
	}
	return false
}

// AwaitSwitch waits until a Sentinel announces a primary other than old, after a
// time. If none does, there is no primary, and the error has Sentinel's reason.
func (s *Sentinel) AwaitSwitch(ctx context.Context, old string, afterNS int64, timeout time.Duration) error {
	promoted := func(e event) string {
		_, _, to := env.ParseSwitch(e.text)
		return s.servers.nodeAt(to)
	}
	s.primary = ""
	return poll.Until(ctx, timeout, func() error {
		// A slow Sentinel may still be announcing the failover that promoted old.
		e, ok := s.events.find(afterNS, func(e event) bool { return e.name == primarySwitched && promoted(e) != old })
		if !ok {
			return errors.New(s.events.abortReason(afterNS))
		}
		s.primary = promoted(e)
		return nil
	})
}
