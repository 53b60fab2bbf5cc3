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
)

// Sentinel is a Redis primary with replicas and Sentinels.
type Sentinel struct {
	*shard
	events *watcher
}

func openSentinel(ctx context.Context, shard *shard) (_ Replicated, err error) {
	s := &Sentinel{shard: shard}
	if err := s.AwaitHealthy(ctx, SettleTimeout); err != nil {
		return nil, err
	}
	if s.events, err = watch(ctx, s.redis, s.config.Clock.Now); err != nil {
		return nil, err
	}
	return s, nil
}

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

// Close implements Topology.
func (s *Sentinel) Close() { s.events.close() }

// AwaitAgreement waits until every Sentinel names the current primary.
func (s *Sentinel) AwaitAgreement(ctx context.Context) error {
	return s.awaitAll(ctx, SettleTimeout, func(c *redis.SentinelClient) error {
		at, err := c.GetMasterAddrByName(ctx, s.redis.MasterName).Result()
		if err != nil {
			return err
		}
		if reported := s.servers.nodeAt(net.JoinHostPort(at[0], at[1])); reported != s.primary {
			return fmt.Errorf("reports %s as the primary, want %s", reported, s.primary)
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
