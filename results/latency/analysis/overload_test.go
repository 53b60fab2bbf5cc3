package analysis

import (
	"testing"

	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/resultstest"
)

// Each case goes from what was measured, through the verdict, to the cause.
func TestBottleneck(t *testing.T) {
	type change = func(*latency.Round)
	behind := func(r *latency.Round) {
		r.AchievedPerS, r.Driver.InFlightAtEnd, r.Driver.AcquiringAtEnd = 900, 600, 600
	}
	cpu := func(shared int, primary, ledger float64) change {
		return func(r *latency.Round) {
			r.ServerCPUs, r.CPUNS = shared, map[string]float64{"primary": primary, "ledger": ledger}
		}
	}
	fullPool := func(fastest, mean int64) change {
		return func(r *latency.Round) {
			r.Spans[latency.SpanPoolWait] = resultstest.SpanOf(150e3)
			r.Driver.PoolWaitNS, r.Driver.MinUseNS, r.Driver.MeanUseNS = 1e9, fastest, mean
		}
	}
	unreplicated := func(n int64) change { return func(r *latency.Round) { r.Unreplicated = n } }
	failing := func(r *latency.Round) { r.Errors = map[string]int64{"redis-oom": 100} }
	for name, c := range map[string]struct {
		changes []change
		reason  latency.Reason
		want    latency.Bottleneck
	}{
		"nothing is saturated": {[]change{cpu(1, 100e3, 200e3)}, "", latency.BottleneckLatency},
		"a failover": {[]change{failing, func(r *latency.Round) { r.Failovers = []string{"the primary changed"} }},
			latency.ReasonErrors, latency.BottleneckFailover},
		"Redis fills a CPU":   {[]change{cpu(0, 950e3, 0)}, latency.ReasonRedisCPU, latency.BottleneckLockCPU},
		"the ledger fills it": {[]change{behind, cpu(1, 200e3, 750e3)}, latency.ReasonBacklog, latency.BottleneckLedger},
		"a pool that is too small, whatever else is": {
			[]change{fullPool(150e6, 900e6), cpu(0, 950e3, 0)}, latency.ReasonPoolTooSmall, latency.BottleneckPool},
		"a full pool":   {[]change{fullPool(50e6, 99e6)}, latency.ReasonPoolWait, latency.BottleneckPool},
		"a slow server": {[]change{fullPool(1e5, 99e6)}, latency.ReasonPoolWait, latency.BottleneckLock},
		"WAIT times out": {
			[]change{fullPool(50e6, 99e6), unreplicated(100)}, latency.ReasonUnreplicated, latency.BottleneckReplica},
		"WAIT nearly does": {[]change{behind, unreplicated(1)}, latency.ReasonBacklog, latency.BottleneckReplica},
		"errors":           {[]change{failing, cpu(0, 870e3, 0)}, latency.ReasonErrors, latency.BottleneckErrors},
		"a stalled driver": {[]change{func(r *latency.Round) { r.Driver.Excluded = 4000 }},
			latency.ReasonDriverStalls, latency.BottleneckDriver},
		"a busy driver": {[]change{behind, func(r *latency.Round) { r.Driver.CPUBusyRatio = 0.9 }},
			latency.ReasonBacklog, latency.BottleneckDriver},
		"too few workers": {[]change{func(r *latency.Round) { r.Driver.Workers, r.Driver.Queued = 10, 100 }},
			latency.ReasonWorkers, latency.BottleneckDriver},
		"a slow ledger": {[]change{behind,
			func(r *latency.Round) { r.Spans[latency.SpanEffect] = results.Span{MeanNS: 1e8} }},
			latency.ReasonBacklog, latency.BottleneckLedger},
		"the ledger's pool": {[]change{fullPool(1e5, 1e5), func(r *latency.Round) {
			r.Driver.LedgerPoolSize, r.Driver.LedgerPoolWaitNS = 10, 9e9
		}}, latency.ReasonLedgerPoolWait, latency.BottleneckLedger},
		"a shared connection": {[]change{behind, func(r *latency.Round) { r.Driver.BlocksConnection = true }},
			latency.ReasonBacklog, latency.BottleneckBlocked},
	} {
		round, entry, plan := borderlineRound()
		round.RatePerS = plan.RatePerS
		for _, change := range c.changes {
			change(&round)
		}
		SetVerdicts(&round, entry, plan)
		got := bottleneck(round, latency.SpanJob)
		if got != c.want || hasReason(round, latency.SpanJob, c.reason) != (c.reason != "") {
			t.Errorf("%s: got %q from %q, want %q from %q", name, got, round.Reasons, c.want, c.reason)
		}
	}
}

func TestOverload_HotKey(t *testing.T) {
	e := resultstest.Entry("setnx", 300)
	e.Rounds[0].Contention = &latency.Contention{Keys: 1, WindowNS: 1e9, Jobs: 200, Granted: 100, ServiceNS: 1e9}
	e.HotKey = hotKeyOf(e)
	if got := overload(e, latency.SpanAcquire); got == nil || got.Bottleneck != latency.BottleneckKey {
		t.Errorf("got %+v, want the key as the bottleneck", got)
	}
}
