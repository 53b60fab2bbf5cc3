package cost

import (
	"context"
	"fmt"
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

// watchProxies probes the proxies until stop is called, which adds the measured RTTs to
// the runs and checks that no traffic bypassed a proxy.
func watchProxies(ctx context.Context, stack *env.Stack) (stop func(context.Context, []results.Run) error, err error) {
	if stack.Delayer == nil {
		return func(context.Context, []results.Run) error { return nil }, nil
	}
	if err := stack.Delayer.StartWatch(ctx); err != nil {
		return nil, fmt.Errorf("probing the proxies: %w", err)
	}
	return func(ctx context.Context, runs []results.Run) error {
		fault := stack.Delayer.Check(ctx)
		replica, client, err := stack.Delayer.StopWatch(ctx)
		for i := range runs {
			run := &runs[i]
			if fault != nil {
				run.ProxyFault = fault.Error()
			}
			run.ReplicaRTT, run.ClientRTT = toMeasuredRTT(replica), toMeasuredRTT(client)
			warn(run, run.ReplicaRTT.Warning(results.ReplicaRTT))
			warn(run, run.ClientRTT.Warning(results.ClientRTT))
		}
		if err != nil {
			return fmt.Errorf("probing the proxies: %w", err)
		}
		return nil
	}, nil
}

func toMeasuredRTT(t env.RTT) *results.MeasuredRTT {
	if t.Requested == 0 {
		return nil
	}
	return &results.MeasuredRTT{
		TargetNS: int64(t.Requested), P50NS: int64(t.P50), P90NS: int64(t.P90), P99NS: int64(t.P99),
		DirectNS: int64(t.Direct), OverheadNS: int64(t.Overhead), Probes: t.Probes, Failed: t.Failed,
	}
}

// warn adds a warning to the run, unless it is empty.
func warn(run *results.Run, warning string) {
	if warning != "" {
		run.Warnings = append(run.Warnings, warning)
	}
}
