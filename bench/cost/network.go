package cost

import (
	"context"
	"slices"
	"time"

	"lockcost/bench/internal/experiment"
	"lockcost/env"
	"lockcost/results"
	"lockcost/workloads"
)

// RTTs returns the plan's field for a hop.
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
	}
	return networks
}

// clientProxy reports whether the client's RTT comes from a proxy. A timer in the client leaves
// the servers more CPU time, but paths that are compared must get their RTT in the same way.
func (p Plan) clientProxy() bool { return slices.ContainsFunc(p.Paths, workloads.Path.NeedsProxy) }

// proxyRTTs returns the RTTs of a network that proxies add. Timers in the client add the others.
func (p Plan) proxyRTTs(n results.Network) results.Network {
	byProxy := results.Network{ReplicaRTTNS: n.ReplicaRTTNS}
	if p.clientProxy() {
		byProxy.ClientRTTNS = n.ClientRTTNS
	}
	return byProxy
}

// proxied reports whether any network needs a proxy.
func (p Plan) proxied() bool {
	return slices.ContainsFunc(p.Networks(), func(n results.Network) bool { return p.proxyRTTs(n) != results.Network{} })
}

// setProxies sets the RTTs of Plan.proxyRTTs.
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
	return nil
}

// A proxy cannot add less than its own overhead, which lies in this range and is known only
// once the servers run.
const (
	minProxyRTT  = 20 * time.Microsecond
	safeProxyRTT = 500 * time.Microsecond
)

// checkProxyOverhead tries the RTTs that may be too short, so that they fail before any load.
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
