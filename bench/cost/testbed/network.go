package testbed

import (
	"cmp"
	"context"
	"slices"
	"time"

	"lockcost/bench/internal/experiment"
	"lockcost/env"
	"lockcost/results"
	"lockcost/workloads"
)

// RTTs returns a pointer to the field of p that lists the round-trip times to add to a hop.
func (p *Plan) RTTs(hop results.Hop) *[]time.Duration {
	switch hop {
	case results.ReplicaRTT:
		return &p.ReplicaRTTs
	case results.LedgerRTT:
		return &p.LedgerRTTs
	}
	return &p.ClientRTTs
}

// Networks returns the networks to measure on, at least one.
func (p Plan) Networks() []results.Network {
	networks := make([]results.Network, max(1, len(p.ReplicaRTTs), len(p.LedgerRTTs), len(p.ClientRTTs)))
	for i := range networks {
		for _, hop := range results.Hops {
			if rtts := *p.RTTs(hop); len(rtts) > 0 {
				networks[i] = networks[i].WithRTT(hop, rtts[min(i, len(rtts)-1)])
			}
		}
		networks[i].ReplicaNagle = p.ReplicaNagle && networks[i].ReplicaRTTNS > 0
	}
	return networks
}

// clientProxy reports whether the RTT between client and lock service is added by a proxy, and not by a timer
// in the client. A timer leaves the servers more CPU time. But if one path needs the proxy, all use it, so that
// they remain comparable.
func (p Plan) clientProxy() bool { return slices.ContainsFunc(p.Paths, workloads.Path.NeedsProxy) }

// proxyRTTs returns n with only those RTTs that proxies add. Timers in the client add the others.
func (p Plan) proxyRTTs(n results.Network) results.Network {
	byProxy := results.Network{ReplicaRTTNS: n.ReplicaRTTNS, ReplicaNagle: n.ReplicaNagle}
	if p.clientProxy() {
		byProxy.ClientRTTNS = n.ClientRTTNS
	}
	return byProxy
}

// MayWait reports whether any path may wait for a replica.
func (p Plan) MayWait() bool { return slices.ContainsFunc(p.Paths, workloads.Path.MayWait) }

// setProxies makes the proxies add the RTTs of n, which must come from Plan.proxyRTTs.
func setProxies(ctx context.Context, stack *env.Stack, n results.Network) error {
	replica, client := n.RTT(results.ReplicaRTT), n.RTT(results.ClientRTT)
	if stack.Delayer == nil {
		return experiment.ErrorIf(replica > 0 || client > 0,
			"--replica-rtt and --client-rtt need servers that lockcost starts")
	}
	if err := stack.Delayer.Set(ctx, replica, client); err != nil {
		return err
	}
	stack.Redis.NATMap = stack.Delayer.NATMap()
	return stack.Delayer.SetNagle(ctx, n.ReplicaNagle)
}

// WithStatesOf returns the plan for the states in which the replicas of a stack can be, unless it has chosen one.
func (p Plan) WithStatesOf(ctx context.Context, stack *env.Stack) Plan {
	if p.ReplicaNagle || p.OneState || p.checkDistantWait() != nil {
		return p
	}
	client := stack.Redis.Client(stack.Redis.Primary)
	defer client.Close()
	info, _ := env.ReadInfo(ctx, client) // an unknown version has both states
	return p.withStates(results.StatesOf(env.Product(info)), p.checkNagle() == nil)
}

func (p Plan) withStates(states results.ReplicaStates, simulatesNagle bool) Plan {
	if states.Slow && !simulatesNagle {
		p.OneState, p.lacksSlowState = true, true
		return p
	}
	p.ReplicaNagle, p.OneState = !states.Fast, states.Fast != states.Slow
	return p
}

// Reconnected returns network n as it is once the replica has reconnected, when Nagle's algorithm delays its answers
// to WAIT. ok is false if n has no such other state, or if that cannot be simulated.
func (p Plan) Reconnected(n results.Network) (_ results.Network, ok bool) {
	ok = n.ReplicaRTTNS > 0 && !n.ReplicaNagle && !p.OneState && p.checkNagle() == nil
	n.ReplicaNagle = true
	return n, ok
}

// checkNagle returns why Nagle's algorithm cannot be simulated on the link to the replicas, or nil if it can.
func (p Plan) checkNagle() error {
	return cmp.Or(p.checkDistantWait(), env.RequireLinux("--replica-nagle"))
}

// checkDistantWait returns why the state of that link makes no difference to the plan, or nil if it does.
func (p Plan) checkDistantWait() error {
	return cmp.Or(
		experiment.ErrorIf(!slices.ContainsFunc(p.ReplicaRTTs, func(rtt time.Duration) bool { return rtt > 0 }),
			"--replica-nagle: requires a simulated distance to the replica, such as --replica-rtt 1ms"),
		experiment.ErrorIf(!p.MayWait(), "--replica-nagle: no path of --paths waits for replicas, so none depends on it"),
	)
}

// A proxy cannot add an RTT that is shorter than its own overhead. That overhead lies between these two values,
// and can be measured only once the servers are running.
const (
	minProxyRTT  = 20 * time.Microsecond
	safeProxyRTT = 500 * time.Microsecond
)

// checkProxyOverhead sets the proxies to each RTT of the plan that may be below their overhead, so that an
// impossible RTT is reported before any load.
func checkProxyOverhead(ctx context.Context, stack *env.Stack, plan Plan) error {
	short := func(rtt time.Duration) bool { return rtt > 0 && rtt < safeProxyRTT }
	for _, n := range plan.Networks() {
		n = plan.proxyRTTs(n)
		if short(n.RTT(results.ReplicaRTT)) || short(n.RTT(results.ClientRTT)) {
			if err := setProxies(ctx, stack, n); err != nil {
				return err
			}
		}
	}
	return nil
}
