package analysis

import (
	"math"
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
		Search: results.Search{SLOs: []results.SLO{p99of5ms}, MinPerS: 10, MaxPerS: 8000, Repeat: 2},
		Points: []results.Point{point(1600, 9000, 9000), point(1000, 100, 100), point(1300, 100, 9000), lock},
	}
	c.Points[0].Probes = point(1600, 100).Runs // overruled by the long runs
	if err := SummarizeSweep(c); err != nil {
		t.Fatal(err)
	}
	if job := c.Limits[0]; *job.LowPerS != 1000 || *job.HighPerS != 1600 || !job.Confirmed {
		t.Errorf("job: %+v, want a confirmed range around the mixed step", job)
	}
	if lock := c.Limits[1]; *lock.LowPerS != 8000 || lock.HighPerS != nil || lock.Confirmed {
		t.Errorf("lock: %+v, want an unconfirmed open range", lock)
	}
}

func TestBottleneck(t *testing.T) {
	cpu := func(primary, ledger float64) map[string]results.Resources {
		return map[string]results.Resources{"primary": {CPUNS: &primary}, "ledger": {CPUNS: &ledger}}
	}
	slowEffect := map[results.SpanName]results.Span{results.SpanEffect: {MeanNS: 1e8}}
	for want, run := range map[results.Bottleneck]results.Run{
		results.BottleneckLedgerCPU: {Resources: cpu(200e3, 750e3)},
		results.BottleneckLockCPU:   {Resources: cpu(900e3, 0)},
		results.BottleneckLedger:    {Resources: cpu(100e3, 200e3), Verdict: results.Saturated, Spans: slowEffect},
		results.BottleneckPool:      {Verdict: results.Saturated, Driver: results.DriverStats{PoolWaitNS: 1e9}},
		results.BottleneckDriver:    {Verdict: results.Invalid},
		results.BottleneckErrors:    {Verdict: results.Failing},
		results.BottleneckLatency:   {Resources: cpu(100e3, 200e3)},
	} {
		if got := bottleneck(run, 1000, 1); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestTrends_Fit(t *testing.T) {
	var paths []results.Path
	for _, us := range []int64{0, 1000, 5000} {
		p := resultstest.Path("fencing", 700+6*us)
		p.LedgerRTTNS = us * 1000
		paths = append(paths, p)
	}
	fit := Trends(results.Series{Hop: results.LedgerRTT, Paths: summarized(t, paths...)})[0].Fit
	if math.Abs(fit.Slope-6) > 0.01 || math.Abs(fit.InterceptNS-700e3) > 1e3 {
		t.Errorf("got %+v, want 700 µs + 6 × RTT", fit)
	}
}

func TestStep_ServerLimitOverridesDriver(t *testing.T) {
	driverBound := results.Run{Verdict: results.Invalid}
	serverBound := driverBound
	serverBound.Resources = map[string]results.Resources{"primary": {CPUNS: new(900e3)}}
	for _, runs := range [][]results.Run{{driverBound, serverBound}, {serverBound, driverBound}} {
		p := point(1000)
		p.Runs = runs
		if got, want := step(p, p99of5ms, 1).Bottleneck, results.BottleneckLockCPU; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestStep_MetOnlyAfterExclusions(t *testing.T) {
	p := point(1000, 3350)
	p.Runs[0].Driver.Excluded = 35
	p.Runs[0].Spans[results.SpanAcquireIntended] = resultstest.SpanOf(40e6)
	got := step(p, p99of5ms, 1)
	if got.Outcome != results.StepFailed || got.Bottleneck != results.BottleneckDriver || *got.ValueNS != 40e6 {
		t.Errorf("got %+v, want a step that the driver failed, at 40 ms", got)
	}
}
