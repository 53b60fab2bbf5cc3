package analysis

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"lockcost/results"
	"lockcost/results/resultstest"
)

var p99of5ms = results.SLO{Span: results.SpanAcquire, Percentile: results.P99, LimitNS: 5e6}

func summarizedSweep(t *testing.T, change func(*results.Record)) []results.Capacity {
	t.Helper()
	r := resultstest.Sweep()
	change(r)
	if err := SummarizeRecord(r); err != nil {
		t.Fatal(err)
	}
	return r.Capacity
}

func TestCapacity_Limits(t *testing.T) {
	const plain, wait = 0, 1
	eachRun := func(entry int, change func(*results.Run)) func(*results.Record) {
		return func(r *results.Record) {
			for i := range r.Paths[entry].Runs {
				change(&r.Paths[entry].Runs[i])
			}
		}
	}
	for name, c := range map[string]struct {
		change func(*results.Record)
		path   int
		rate   float64
		want   results.Bottleneck
	}{
		"a shared CPU": {func(*results.Record) {}, plain, 8000, results.BottleneckMachine},
		"a whole CPU": {
			eachRun(3, func(r *results.Run) { r.CPUNS["primary"] = 95e3 }), plain, 8000, results.BottleneckLockCPU,
		},
		"noise": {eachRun(3, func(r *results.Run) {
			*r = noisyRun(r.Round, 8e6, busyLoop)
			r.Disturbance = results.OtherProcesses
		}), plain, 8000, results.BottleneckNoise},
		"the driver": {
			eachRun(3, func(r *results.Run) { r.Verdict = results.Invalid }), plain, 8000, results.BottleneckDriver,
		},
		"an inconclusive step": {func(r *results.Record) {
			r.Paths[2].Runs[0] = resultstest.Run(0, append(repeat(480, 100e3), repeat(20, 9e6)...)...)
		}, plain, 3000, results.BottleneckMachine},
		"the user's pool": {func(*results.Record) {}, wait, 4000, results.BottleneckPool},
		"lockcost's pool": {func(r *results.Record) { r.Plan.Pool = 0 }, wait, 4000, results.BottleneckBudget},
		"a pool for which only the tail waits": {eachRun(7, func(r *results.Run) {
			r.Spans[results.SpanPoolWait] = results.Span{MeanNS: 1e5, P99NS: new(int64(9e6))}
		}), wait, 4000, results.BottleneckPool},
		"a pool that a slow server has filled": {
			eachRun(7, func(r *results.Run) { r.Driver.PoolSize = 600 }), wait, 4000, results.BottleneckMachine,
		},
	} {
		l := summarizedSweep(t, c.change)[c.path].Lock
		if met, beyond := l.Limit(); l[met].RatePerS != c.rate || l[beyond].Bottleneck != c.want {
			t.Errorf("%s: got %v/s and %q, want %v/s and %q", name, l[met].RatePerS, l[beyond].Bottleneck, c.rate, c.want)
		}
	}
}

func TestCapacity_Needs(t *testing.T) {
	got := summarizedSweep(t, func(r *results.Record) { r.Plan.HoldNS = 40e6 })[1]
	got.SweptPath, got.Lock, got.Lag = results.SweptPath{}, nil, nil
	want := results.Capacity{
		RedisCPURatio: 0.18, BusyConnections: 1, PoolNeeded: 2, PoolsRunOutNS: 3.5e6, BusyWithoutReplica: 50,
		CommitsPerS: 3000, LedgerConnections: 12,
	}
	if diff := cmp.Diff(want, got, cmpopts.EquateApprox(1e-9, 0)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	got = summarizedSweep(t, func(r *results.Record) {
		r.Plan.HoldNS, r.Plan.Sweep.Paths[1].HoldsTransaction, r.Plan.Sweep.RatesPerS = 40e6, true, []float64{5000}
	})[1]
	if got.PoolNeeded != 6 || math.Round(got.LedgerConnections) != 220 {
		t.Errorf("at 5000/s with an open transaction: got a pool of %d and %v busy connections, want 6 and 220",
			got.PoolNeeded, got.LedgerConnections)
	}
}

// The advised pool is the smallest in which at most 1 % of the jobs of a simulated queue wait.
func TestPoolFor(t *testing.T) {
	waiting := func(busy float64, size int) (ratio float64) {
		const jobs = 200_000
		random, freeAt, now := rand.New(rand.NewPCG(1, 2)), make([]float64, size), 0.0
		for range jobs {
			now += random.ExpFloat64() / busy
			first := slices.Index(freeAt, slices.Min(freeAt))
			if freeAt[first] > now {
				ratio += 1.0 / jobs
			}
			freeAt[first] = max(freeAt[first], now) + random.ExpFloat64()
		}
		return ratio
	}
	for _, busy := range []float64{0.05, 1, 5, 10} {
		size := PoolFor(busy, 0.01)
		if enough, fewer := waiting(busy, size), waiting(busy, size-1); enough > 0.01 || fewer <= 0.01 {
			t.Errorf("PoolFor(%v) = %d, with which %.4f wait, and %.4f with one less", busy, size, enough, fewer)
		}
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

func TestStepOf_MetOnlyAfterExclusions(t *testing.T) {
	p := resultstest.Path("setnx", repeat(6, 3350)...)
	p.Runs[0].Driver.Excluded = 35
	p.Runs[0].Spans[results.SpanAcquireIntended] = resultstest.Path("setnx", 40_000).Runs[0].Spans[results.SpanAcquire]
	if got := StepOf(p, []results.SLO{p99of5ms}); got.Doubt != results.DoubtDriver {
		t.Errorf("got %+v, want a step that the driver has left inconclusive", got)
	}
}

func TestStepOf_BriefPauseIsNoOverload(t *testing.T) {
	for inFlight, want := range map[int64]bool{3: false, 50: true} {
		p := resultstest.Path("setnx", 1700, 1700, 1700)
		for i := range p.Runs {
			run := &p.Runs[i]
			run.Verdict, run.Reasons = results.Saturated, []results.Reason{results.ReasonBacklog}
			run.Driver.InFlightAtEnd = inFlight
		}
		if got := StepOf(p, []results.SLO{p99of5ms}); got.Overloaded != want || (got.Bottleneck != "") != want {
			t.Errorf("with %d ms of arrivals left: got %+v, want overloaded = %v", inFlight, got, want)
		}
	}
}
