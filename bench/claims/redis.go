package claims

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"time"

	"github.com/redis/go-redis/v9"

	"lockcost/bench/internal/poll"
	"lockcost/env"
	"lockcost/workloads"
)

// Key and table name prefixes of all experiments.
const (
	prefix = "lockcost:claims:"
	tables = "lockcost_claims_"
)

// open opens a session of a path. The defaults are one worker and a timeout of 1 s.
func open(ctx context.Context, stack *env.Stack, label string, s workloads.Settings) (*workloads.Session, error) {
	path, err := workloads.Find(label)
	if err != nil {
		return nil, err
	}
	s.Prefix, s.Ledger, s.Tables = prefix, stack.Ledger != "", tables
	s.Workers = cmp.Or(s.Workers, 1)
	s.OpTimeout = cmp.Or(s.OpTimeout, time.Second)
	return path.Open(ctx, stack, s)
}

// client returns a plain client of one Redis server.
func client(stack *env.Stack, addr string) *redis.Client {
	o := stack.Redis.Options(addr)
	o.PoolSize = 10
	return redis.NewClient(o)
}

// blackHole blocks replication in both directions without closing the connection.
func blackHole(ctx context.Context, stack *env.Stack) error {
	return stack.Network.Set(ctx, env.Route{From: "replica-1", To: "primary"},
		env.RouteState{HoldRequests: true, HoldReplies: true})
}

// failoverSpec returns a stack for loseInFailover, with a short down-after.
func failoverSpec(ledger bool) env.Spec {
	return env.Spec{
		Replicas: 1, Sentinels: 3, Network: true, DownAfter: 500 * time.Millisecond, FailoverTimeout: 30 * time.Second,
		Ledger: ledger,
	}
}

// loseInFailover black-holes replication, calls acquire, kills the primary and waits until
// all Sentinels report the promotion. It returns the time of the kill.
func loseInFailover(ctx context.Context, r *runner, stack *env.Stack,
	acquire func() error) (crashed time.Time, err error) {
	if err := blackHole(ctx, stack); err != nil {
		return crashed, err
	}
	if err := acquire(); err != nil {
		return crashed, err
	}
	if err := stack.Network.Check(ctx); err != nil {
		return crashed, err
	}
	r.watch("killing the primary, and waiting for the failover")
	crashed = time.Now()
	if err := stack.Faults.Kill("primary"); err != nil {
		return crashed, err
	}
	// Clients may ask any Sentinel, and they learn of the failover at different
	// times.
	for _, addr := range stack.Redis.Sentinels {
		if err := awaitPromotion(ctx, stack, addr); err != nil {
			return crashed, err
		}
	}
	return crashed, nil
}

// failoverTimeout bounds failure detection, leader election and promotion.
const failoverTimeout = 15 * time.Second

// awaitPromotion waits until one Sentinel reports the replica as the primary.
func awaitPromotion(ctx context.Context, stack *env.Stack, sentinel string) error {
	c := redis.NewSentinelClient(stack.Redis.SentinelOptions(sentinel))
	defer c.Close()
	return poll.Until(ctx, failoverTimeout, func() error {
		addr, err := c.GetMasterAddrByName(ctx, stack.Redis.MasterName).Result()
		if err == nil && net.JoinHostPort(addr[0], addr[1]) != stack.Redis.Replicas[0] {
			return fmt.Errorf("the Sentinel at %s still reports the old primary", sentinel)
		}
		return err
	})
}
