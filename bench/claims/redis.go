package claims

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/redis/go-redis/v9"

	"lockcost/env"
	"lockcost/workloads"
)

// prefix begins the keys of every experiment, and tables the names of its
// tables.
const (
	prefix = "lockcost:claims:"
	tables = "lockcost_claims_"
)

// open opens a path as one client of the stack. By default it takes one lock at
// a time, and each within a second.
func open(ctx context.Context, stack *env.Stack, label string, s workloads.Settings) (*workloads.Session, error) {
	path, err := workloads.Find(label)
	if err != nil {
		return nil, err
	}
	s.Prefix, s.Ledger, s.Tables = prefix, stack.Ledger != "", tables
	s.Workers, s.OpTimeout = cmp.Or(s.Workers, 1), cmp.Or(s.OpTimeout, time.Second)
	return path.Open(ctx, stack, s)
}

// client returns a client for the experiment's own commands to one Redis
// server. It has connections for several commands at once. Its errors name the
// server, because they appear as the reason why a claim was not run.
func client(stack *env.Stack, addr string) *redis.Client {
	o := stack.Redis.Options(addr)
	o.PoolSize = 10
	c := redis.NewClient(o)
	c.AddHook(addrHook{addr})
	return c
}

// addrHook adds the server's address to connection errors. Errors that the server
// itself returned stay as they are.
type addrHook struct{ addr string }

func (n addrHook) DialHook(next redis.DialHook) redis.DialHook { return next }

func (n addrHook) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		err := next(ctx, cmd)
		var reply redis.Error
		if err == nil || errors.As(err, &reply) {
			return err
		}
		err = fmt.Errorf("no answer from Redis on %s: %w", n.addr, err)
		cmd.SetErr(err)
		return err
	}
}

func (n addrHook) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return next
}

// blackHole holds up everything between the replica and its primary. The
// replica's connection stays open.
func blackHole(ctx context.Context, stack *env.Stack) error {
	return stack.Network.Set(ctx, env.Route{From: "replica-1", To: "primary"}, env.RouteState{HoldRequests: true, HoldReplies: true})
}

// failoverSpec returns a replicated Redis for loseInFailover. Its Sentinels notice a
// crash quickly.
func failoverSpec(ledger bool) env.Spec {
	return env.Spec{
		Replicas: 1, Sentinels: 3, Network: true, DownAfter: 500 * time.Millisecond, FailoverTimeout: 30 * time.Second, Ledger: ledger,
	}
}

// loseInFailover black-holes replication, calls take to take locks, kills the
// primary, and waits until all Sentinels name the replica as the new primary.
// The new primary lacks what was written during the black hole. loseInFailover
// returns when the primary was killed.
func loseInFailover(ctx context.Context, l *runner, stack *env.Stack, acquire func() error) (crashed time.Time, err error) {
	if err := blackHole(ctx, stack); err != nil {
		return crashed, err
	}
	if err := acquire(); err != nil {
		return crashed, err
	}
	if err := stack.Network.Check(ctx); err != nil {
		return crashed, err
	}
	l.watch("killing the primary, and waiting for the failover")
	crashed = time.Now()
	if err := stack.Faults.Kill("primary"); err != nil {
		return crashed, err
	}
	// Clients may ask any Sentinel, and they learn of the failover at different
	// times.
	for _, addr := range stack.Redis.Sentinels {
		if err := awaitPromotion(ctx, stack, addr, crashed.Add(failoverTimeout)); err != nil {
			return crashed, err
		}
	}
	return crashed, nil
}

// failoverTimeout is how long a failover of lossy may take: down-after, a vote,
// and a second until Sentinel has seen the promotion.
const failoverTimeout = 15 * time.Second

// awaitPromotion waits until one Sentinel names the replica as the primary.
func awaitPromotion(ctx context.Context, stack *env.Stack, sentinel string, deadline time.Time) error {
	c := redis.NewSentinelClient(stack.Redis.SentinelOptions(sentinel))
	defer c.Close()
	for {
		at, err := c.GetMasterAddrByName(ctx, stack.Redis.MasterName).Result()
		switch {
		case err == nil && net.JoinHostPort(at[0], at[1]) == stack.Redis.Replicas[0]:
			return nil
		case err == nil:
			err = errors.New("it names " + net.JoinHostPort(at[0], at[1]))
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("the Sentinel on %s did not name the replica as the primary within %v: %w", sentinel, failoverTimeout, err)
		}
		if err := sleep(ctx, 20*time.Millisecond); err != nil {
			return err
		}
	}
}

// sleep waits for d, or until ctx ends.
func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(d):
		return nil
	}
}
