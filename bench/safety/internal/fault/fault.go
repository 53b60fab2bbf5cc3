// Package fault injects faults into running servers and into the network between
// them. It knows nothing about locks, clients or results.
package fault

import (
	"context"
	"fmt"

	"github.com/redis/go-redis/v9"
	"golang.org/x/sync/errgroup"

	"lockcost/env"
	"lockcost/env/database"
	"lockcost/env/proxy"
)

// Injector injects faults into one stack. A method that takes several nodes acts
// on all of them at once.
type Injector struct {
	stack  *env.Stack
	paused []string
	ledger *proxy.Process // nil until ProxyLedger
}

// New returns an injector for a stack that lockcost has started.
func New(stack *env.Stack) *Injector { return &Injector{stack: stack} }

func each(nodes []string, do func(node string) error) error {
	var g errgroup.Group
	for _, node := range nodes {
		g.Go(func() error { return do(node) })
	}
	return g.Wait()
}

// Kill crashes nodes.
func (in *Injector) Kill(nodes ...string) error { return each(nodes, in.stack.Faults.Kill) }

// Terminate begins a graceful shutdown of nodes.
func (in *Injector) Terminate(nodes ...string) error { return each(nodes, in.stack.Faults.Terminate) }

// Restart starts killed nodes again, and waits until they answer.
func (in *Injector) Restart(ctx context.Context, nodes ...string) error {
	return each(nodes, func(node string) error {
		_, err := in.stack.Faults.Restart(ctx, node)
		return err
	})
}

// Pause stops nodes until Heal.
func (in *Injector) Pause(nodes ...string) error {
	in.paused = append(in.paused, nodes...)
	return each(nodes, in.stack.Faults.Pause)
}

// SentinelFailover starts a failover as an operator does.
func (in *Injector) SentinelFailover(ctx context.Context) error {
	r := in.stack.Redis
	c := redis.NewSentinelClient(r.SentinelOptions(r.Sentinels[0]))
	defer c.Close()
	if err := c.Failover(ctx, r.MasterName).Err(); err != nil {
		return fmt.Errorf("SENTINEL FAILOVER on %s: %w", r.Sentinels[0], err)
	}
	return nil
}

// SetNetwork sets the state of the proxies from some nodes to others until Heal.
func (in *Injector) SetNetwork(ctx context.Context, state env.RouteState, from, to []string) error {
	for _, source := range from {
		for _, target := range to {
			if err := in.stack.Network.Set(ctx, env.Route{From: source, To: target}, state); err != nil {
				return err
			}
		}
	}
	return nil
}

// Isolate blackholes replication and the cluster bus, in both directions, between a
// cluster node and its peers until Heal.
func (in *Injector) Isolate(ctx context.Context, node string, peers []string) error {
	blackhole := env.RouteState{HoldRequests: true, HoldReplies: true}
	for _, bus := range []bool{false, true} {
		for _, peer := range peers {
			for _, route := range []env.Route{{From: peer, To: node, Bus: bus}, {From: node, To: peer, Bus: bus}} {
				if err := in.stack.Network.Set(ctx, route, blackhole); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// ProxyLedger starts a proxy in front of the ledger, and returns the data source
// name that leads through it. Other clients of the ledger are not affected.
func (in *Injector) ProxyLedger(ctx context.Context, dsn string) (string, error) {
	address, err := database.Parse(dsn)
	if err != nil {
		return "", err
	}
	if in.ledger, err = proxy.Start(ctx, proxy.Options{Targets: []string{address.Addr}}); err != nil {
		return "", fmt.Errorf("starting the ledger's proxy: %w", err)
	}
	return address.WithAddr(in.ledger.Addr(0)), nil
}

// SetLedger sets the state of the proxy of ProxyLedger until Heal.
func (in *Injector) SetLedger(ctx context.Context, state env.RouteState) error {
	return in.ledger.SetState(ctx, 0, proxy.State(state))
}

// Heal resumes paused nodes and restores the network. Data that a proxy has held
// back is delivered. Killed nodes stay down.
func (in *Injector) Heal(ctx context.Context) error {
	if err := each(in.paused, in.stack.Faults.Resume); err != nil {
		return err
	}
	in.paused = nil
	if in.ledger != nil {
		if err := in.SetLedger(ctx, env.RouteState{}); err != nil {
			return err
		}
	}
	if in.stack.Network == nil {
		return nil
	}
	return in.stack.Network.Heal(ctx)
}

// Close stops the ledger's proxy.
func (in *Injector) Close() error {
	if in.ledger == nil {
		return nil
	}
	return in.ledger.Close()
}
