// Package fault injects faults into running servers and into the network between
// them. It knows nothing about locks, clients or results.
package fault

import (
	"context"
	"fmt"

	"github.com/redis/go-redis/v9"
	"golang.org/x/sync/errgroup"

	"lockcost/env"
	"lockcost/env/proxy"
)

// Injector injects faults into one stack. A method that takes several nodes acts
// on all of them at once.
type Injector struct {
	stack  *env.Stack
	paused []string
	proxy  *proxy.Process // nil until Proxy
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
func (in *Injector) SentinelFailover(ctx context.Context, options ...any) error {
	r := in.stack.Redis
	c := redis.NewSentinelClient(r.SentinelOptions(r.Sentinels[0]))
	defer c.Close()
	command := redis.NewStatusCmd(ctx, append([]any{"SENTINEL", "FAILOVER", r.MasterName}, options...)...)
	if err := c.Process(ctx, command); err != nil {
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

// Isolate blackholes both routes, in both directions, between a node of a cluster or of
// ZooKeeper and its peers until Heal.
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

// Proxy starts a proxy in front of a server that is not part of the stack, and returns its
// address. Other clients of that server are not affected. An injector has at most one.
func (in *Injector) Proxy(ctx context.Context, addr string) (_ string, err error) {
	if in.proxy, err = proxy.Start(ctx, proxy.Options{Targets: []string{addr}}); err != nil {
		return "", err
	}
	return in.proxy.Addr(0), nil
}

// SetProxy sets the state of the proxy of Proxy until Heal.
func (in *Injector) SetProxy(ctx context.Context, state env.RouteState) error {
	return in.proxy.SetState(ctx, 0, proxy.State(state))
}

// Heal resumes paused nodes and restores the network. Data that a proxy has held
// back is delivered. Killed nodes stay down.
func (in *Injector) Heal(ctx context.Context) error {
	if err := each(in.paused, in.stack.Faults.Resume); err != nil {
		return err
	}
	in.paused = nil
	if in.proxy != nil {
		if err := in.SetProxy(ctx, env.RouteState{}); err != nil {
			return err
		}
	}
	if in.stack.Network == nil {
		return nil
	}
	return in.stack.Network.Heal(ctx)
}

// Close stops the proxy of Proxy.
func (in *Injector) Close() error {
	if in.proxy == nil {
		return nil
	}
	return in.proxy.Close()
}
