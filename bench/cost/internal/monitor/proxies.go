package monitor

import (
	"context"
	"fmt"

	"lockcost/env"
	"lockcost/results"
	"lockcost/results/latency"
)

// WatchProxies probes the proxies until stop is called, which adds the measured RTTs to
// the rounds and checks that no traffic bypassed a proxy.
func WatchProxies(ctx context.Context, stack *env.Stack,
) (stop func(context.Context, []latency.Round) error, err error) {
	if stack.Delayer == nil {
		return func(context.Context, []latency.Round) error { return nil }, nil
	}
	if err := stack.Delayer.StartWatch(ctx); err != nil {
		return nil, fmt.Errorf("probing the proxies: %w", err)
	}
	return func(ctx context.Context, rounds []latency.Round) error {
		fault := stack.Delayer.Check(ctx)
		replica, client, err := stack.Delayer.StopWatch(ctx)
		for i := range rounds {
			round := &rounds[i]
			if fault != nil {
				round.ProxyFault = fault.Error()
			}
			round.ReplicaRTT, round.ClientRTT = toMeasuredRTT(replica), toMeasuredRTT(client)
			warn(round, round.ReplicaRTT.Warning(results.ReplicaRTT))
			warn(round, round.ClientRTT.Warning(results.ClientRTT))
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
		DirectNS: int64(t.Direct), Probes: t.Probes, Failed: t.Failed,
	}
}

// warn adds a warning to the round, unless it is empty.
func warn(round *latency.Round, warning string) {
	if warning != "" {
		round.Warnings = append(round.Warnings, warning)
	}
}
