//go:build !portable

package sweep

import (
	"context"
	"strings"
	"testing"
	"time"

	"lockcost/bench/cost/internal/costtest"
	"lockcost/bench/internal/experiment"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
)

// Shared connections meet an SLO with TCP_NODELAY, and miss it while they all wait for a delayed ACK.
func TestSweep_AfterReconnection(t *testing.T) {
	envtest.Long(t)
	envtest.Idle(t)
	envtest.Weekly(t)
	const rate, rtt = 1000, time.Millisecond
	plan := oneRateSweep(t, rate, 15*rtt, "setnx-then-wait:pool=shared")
	plan.SLOs[0].Percentile, plan.Instances, plan.Duration = results.P90, 2, 300*time.Millisecond
	plan.ClientRTTs, plan.ReplicaRTTs = []time.Duration{rtt}, []time.Duration{rtt}
	envtest.Retry(t, func(t *testing.T, times *envtest.Times) {
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		record, err := plan.Run(ctx, processtest.Start(t, plan.Spec()), costtest.NewDir(t), nil, func(p experiment.Progress) {
			if strings.Contains(p.Step, "with a lag") { // those steps would double the time
				stop()
			}
		})
		costtest.NoError(t, err)
		for i, want := range []latency.SLOOutcome{latency.SLOMissed, latency.SLOMet} { // the second has a pool
			c := record.Capacity[i]
			if got, step := analysis.Verdict(c, plan.Rates); got != want || !step.Reconnected ||
				c.NoDelay.At(rate).Outcome != latency.SLOMet {
				times.Errorf("%s: got %+v and %+v, want it met at first, and then %s", c.Name, c.NoDelay, c.Nagle, want)
			}
		}
	})
}
