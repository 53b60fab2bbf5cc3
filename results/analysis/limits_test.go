package analysis

import (
	"testing"

	"lockcost/results"
	"lockcost/results/resultstest"
)

var p99of5ms = results.SLO{Span: results.SpanAcquire, Percentile: results.P99, LimitNS: 5e6}

func point(rate float64, micros ...int64) results.Point {
	p := results.Point{Path: resultstest.Path("setnx", micros...)}
	p.RatePerS = rate
	return p
}

func TestSummarizeSweep_Range(t *testing.T) {
	lock := point(8000, 100)
	lock.Effect = results.EffectNone
	c := &results.Capacity{
		Search: results.Search{SLOs: []results.SLO{p99of5ms}, MinPerS: 10, MaxPerS: 8000, Rounds: 6},
		Points: []results.Point{
			point(1600, repeat(6, 9000)...), point(1000, repeat(6, 100)...), point(1300, repeat(6, 100)...), lock,
		},
	}
	c.Points[2].Runs[0] = resultstest.Run(0, append(repeat(480, 100e3), repeat(20, 9e6)...)...)
	c.Points[0].Probes = point(1600, 100).Runs // overruled by the long runs
	SummarizeSweep(c)
	if job := c.Limits[0]; *job.LowPerS != 1000 || *job.HighPerS != 1600 || !job.Confirmed {
		t.Errorf("job: %+v, want a confirmed range around the inconclusive step", job)
	}
	if lock := c.Limits[1]; *lock.LowPerS != 8000 || lock.HighPerS != nil || lock.Confirmed {
		t.Errorf("lock: %+v, want an unconfirmed open range", lock)
	}
}

func TestBottleneck(t *testing.T) {
	cpu := func(primary, ledger float64) map[string]float64 {
		return map[string]float64{"primary": primary, "ledger": ledger}
	}
	slowEffect := map[results.SpanName]results.Span{results.SpanEffect: {MeanNS: 1e8}}
	for want, run := range map[results.Bottleneck]results.Run{
		results.BottleneckLedgerCPU: {CPUNS: cpu(200e3, 750e3)},
		results.BottleneckLockCPU:   {CPUNS: cpu(900e3, 0)},
		results.BottleneckLedger:    {CPUNS: cpu(100e3, 200e3), Verdict: results.Saturated, Spans: slowEffect},
		results.BottleneckPool:      {Verdict: results.Saturated, Reasons: []results.Reason{results.ReasonPoolWait}},
		results.BottleneckLock: {
			Verdict: results.Saturated, Reasons: []results.Reason{results.ReasonPoolWait},
			Driver: results.DriverStats{MinUseNS: 1e5, MeanUseNS: 1e8},
		},
		results.BottleneckReplica: {
			Verdict: results.Saturated, Reasons: []results.Reason{results.ReasonPoolWait, results.ReasonUnreplicated},
		},
		results.BottleneckDriver:  {Verdict: results.Invalid},
		results.BottleneckErrors:  {Verdict: results.Failing, Reasons: []results.Reason{results.ReasonErrors}},
		results.BottleneckLatency: {CPUNS: cpu(100e3, 200e3)},
	} {
		run.RatePerS, run.ServerCPUs = 1000, 1
		if got := bottleneck(run, results.SpanJob); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestStep_ServerLimitOverridesDriver(t *testing.T) {
	driverBound := results.Run{Verdict: results.Invalid, Offered: 1000, RatePerS: 1000}
	serverBound := driverBound
	serverBound.CPUNS = map[string]float64{"primary": 900e3}
	for _, runs := range [][]results.Run{{driverBound, serverBound}, {serverBound, driverBound}} {
		p := point(1000)
		p.Runs = runs
		if got, want := step(p, p99of5ms, 6).Bottleneck, results.BottleneckLockCPU; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestStep_MetOnlyAfterExclusions(t *testing.T) {
	p := point(1000, 3350)
	p.Runs[0].Driver.Excluded = 35
	p.Runs[0].Spans[results.SpanAcquireIntended] = point(1000, 40_000).Runs[0].Spans[results.SpanAcquire]
	got := step(p, p99of5ms, 6)
	if got.Passed() || got.Bottleneck != results.BottleneckDriver {
		t.Errorf("got %+v, want a step that the driver failed", got)
	}
}
