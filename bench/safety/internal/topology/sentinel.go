package topology

import (
	"context"
	"fmt"
	"net"
	"time"

	"github.com/redis/go-redis/v9"

	"lockcost/bench/internal/poll"
	"lockcost/bench/internal/primary"
)

// Sentinel is a Redis primary with replicas and Sentinels.
type Sentinel struct{ *shard }

// AwaitHealthy implements Topology.
func (s *Sentinel) AwaitHealthy(ctx context.Context, timeout time.Duration) error {
	if err := s.AwaitReplicas(ctx, len(s.redis.Replicas), timeout); err != nil {
		return err
	}
	return s.AwaitAgreement(ctx)
}

// Failovers implements Topology.
func (s *Sentinel) Failovers(context.Context) (n int64, _ error) {
	for _, e := range s.observer.Events() {
		if e == primary.FailoverTried {
			n++
		}
	}
	return n, nil
}

// Close implements Topology.
func (s *Sentinel) Close() { s.observer.Close() }

// AwaitAgreement waits until every Sentinel names the current primary.
func (s *Sentinel) AwaitAgreement(ctx context.Context) error {
	for _, addr := range s.redis.Sentinels {
		c := redis.NewSentinelClient(s.redis.SentinelOptions(addr))
		err := poll.Until(ctx, SettleTimeout, func() error {
			at, err := c.GetMasterAddrByName(ctx, s.redis.MasterName).Result()
			if err != nil {
				return err
			}
			if reported := s.servers.nodeAt(net.JoinHostPort(at[0], at[1])); reported != s.primary {
				return fmt.Errorf("reports %s as the primary, want %s", reported, s.primary)
			}
			return nil
		})
		_ = c.Close()
		if err != nil {
			return fmt.Errorf("the Sentinel on %s: %w", addr, err)
		}
	}
	return nil
}
