package claims

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"

	"lockcost/bench/internal/client"
	"lockcost/bench/internal/topology"
	"lockcost/env"
	"lockcost/results"
	"lockcost/workloads"
)

// Key and table name prefixes of all experiments.
const (
	prefix = "lockcost:claims:"
	tables = "lockcost_claims_"
)

// open connects a client of a path. The defaults are one worker and a timeout of 1 s.
func (r *runner) open(ctx context.Context, stack *env.Stack, label string,
	s workloads.Settings) (*client.Client, error) {
	path, err := workloads.Find(label)
	if err != nil {
		return nil, err
	}
	s.Prefix, s.Ledger, s.Tables = prefix, stack.Ledger != "", tables
	s.Workers = cmp.Or(s.Workers, 1)
	s.OpTimeout = cmp.Or(s.OpTimeout, time.Second)
	return client.Open(ctx, path, stack, client.Options{Name: label, Settings: s, Timeout: time.Minute, Clock: r.clock})
}

// acquire requests the locks of n orders in turn, and returns the jobs that got theirs. A
// result other than the expected ones is an error.
func acquire(ctx context.Context, c *client.Client, first, n int64, expected ...string) (jobs []*client.Job, _ error) {
	for order := first; order < first+n; order++ {
		j := c.Acquire(ctx, order)
		if !slices.Contains(expected, j.Op.Acquire.Result) {
			return nil, fmt.Errorf("acquiring a lock with %s: %s", c.Name, j.Op.Acquire.Result)
		}
		if j.Granted() {
			jobs = append(jobs, j)
		}
	}
	return jobs, nil
}

// dial returns a plain client of one Redis server.
func dial(stack *env.Stack, addr string) *redis.Client {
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
func loseInFailover(ctx context.Context, r *runner, stack *env.Stack, acquire func() error) (crashNS int64, err error) {
	const timeout = 15 * time.Second // for failure detection, leader election and promotion
	servers := topology.NewServers(stack)
	defer servers.Close()
	setnx, _ := workloads.Find(results.Baseline)
	observed, err := topology.Open(ctx, servers, topology.Config{Path: setnx, Clock: r.clock})
	if err != nil {
		return 0, err
	}
	sentinels := observed.(topology.Replicated)
	defer sentinels.Close()
	if err := cmp.Or(blackHole(ctx, stack), acquire(), stack.Network.Check(ctx)); err != nil {
		return 0, err
	}
	r.watch("killing the primary, and waiting for the failover")
	crashNS = r.clock.Now()
	if err := stack.Faults.Kill("primary"); err != nil {
		return 0, err
	}
	if err := sentinels.AwaitSwitch(ctx, "primary", crashNS, timeout); err != nil {
		return 0, err
	}
	return crashNS, sentinels.AwaitAgreement(ctx) // clients may ask any Sentinel
}
