package failover

import (
	"context"
	"errors"
	"fmt"

	"github.com/redis/go-redis/v9"
	"golang.org/x/sync/errgroup"

	"lockcost/env"
	"lockcost/env/proxy"
)

// each returns a step that acts on several nodes at once.
func each(targets nodes, do func(ctx context.Context, faults env.Faults, node string) error) step {
	return func(ctx context.Context, t *trial) error {
		var g errgroup.Group
		for _, node := range targets(t) {
			g.Go(func() error { return do(ctx, t.stack.Faults, node) })
		}
		return g.Wait()
	}
}

func kill(targets nodes) step {
	return each(targets, func(_ context.Context, f env.Faults, node string) error { return f.Kill(node) })
}

// terminate begins a graceful shutdown.
func terminate(targets nodes) step {
	return each(targets, func(_ context.Context, f env.Faults, node string) error { return f.Terminate(node) })
}

// restart starts killed nodes again, and waits until they answer.
func restart(targets nodes) step {
	return each(targets, func(ctx context.Context, f env.Faults, node string) error {
		_, err := f.Restart(ctx, node)
		return err
	})
}

// sentinelFailover starts a failover as an operator does.
func sentinelFailover(options ...any) step {
	return func(ctx context.Context, t *trial) error {
		r := t.stack.Redis
		c := redis.NewClient(r.SentinelOptions(r.Sentinels[0]))
		defer c.Close()
		if err := c.Do(ctx, append([]any{"SENTINEL", "FAILOVER", r.MasterName}, options...)...).Err(); err != nil {
			return fmt.Errorf("SENTINEL FAILOVER on %s: %w", r.Sentinels[0], err)
		}
		return nil
	}
}

var (
	blackHole = env.RouteState{HoldRequests: true, HoldReplies: true}
	reset     = env.RouteState{Cut: true}
)

// network sets the state of the proxies from some nodes to others.
func network(state env.RouteState, from, to nodes) step { return setRoutes(state, from, to, false) }

func setRoutes(state env.RouteState, from, to nodes, bus bool) step {
	return func(ctx context.Context, t *trial) error {
		for _, source := range from(t) {
			for _, target := range to(t) {
				if err := t.stack.Network.Set(ctx, env.Route{From: source, To: target, Bus: bus}, state); err != nil {
					return err
				}
			}
		}
		return nil
	}
}

// isolate drops all traffic, in both directions, between a node of a Redis Cluster or of ZooKeeper and its
// peers. That includes their second port, such as the cluster bus (see env.Route.Bus).
func isolate(node, peers nodes) step {
	return sequence(
		network(blackHole, peers, node), network(blackHole, node, peers),
		setRoutes(blackHole, peers, node, true), setRoutes(blackHole, node, peers, true),
	)
}

// cutOffSentinels drops the first client's traffic to the Sentinels, so that it cannot learn of the failover.
// That is needed only if the client was given Sentinels (see cell.needsSentinels).
func cutOffSentinels(ctx context.Context, t *trial) error {
	if !t.cell.needsSentinels() {
		return nil
	}
	return network(blackHole, firstClient, named(t.servers.Names(t.stack.Redis.Sentinels...)...))(ctx, t)
}

// setProxy sets the state of the first client's proxy to the ledger or the provider.
func setProxy(state env.RouteState) step {
	return func(ctx context.Context, t *trial) error { return t.proxy.SetState(ctx, 0, proxy.State(state)) }
}

// heal restores the network. Data that a proxy has held back is delivered.
func heal(ctx context.Context, t *trial) (err error) {
	if t.proxy != nil {
		err = t.proxy.SetState(ctx, 0, proxy.State{})
	}
	if t.stack.Network == nil {
		return err
	}
	return errors.Join(err, t.stack.Network.Heal(ctx))
}
