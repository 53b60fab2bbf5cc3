package analysis

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/resultstest"
)

var p99of5ms = latency.SLO{Span: latency.SpanAcquire, Percentile: results.P99, LimitNS: 5e6}

func summarizedSweep(t *testing.T, change func(*latency.Record)) []latency.Capacity {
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
	eachRound := func(entry int, change func(*latency.Round)) func(*latency.Record) {
		return func(r *latency.Record) {
			for i := range r.Entries[entry].Rounds {
				change(&r.Entries[entry].Rounds[i])
			}
		}
	}
	for name, c := range map[string]struct {
		change func(*latency.Record)
		path   int
		rate   float64
		want   latency.Bottleneck
	}{
		"a shared CPU": {func(*latency.Record) {}, plain, 8000, latency.BottleneckMachine},
		"a whole CPU": {
			eachRound(3, func(r *latency.Round) { r.CPUNS["primary"] = 95e3 }), plain, 8000, latency.BottleneckLockCPU,
		},
		"noise": {eachRound(3, func(r *latency.Round) {
			*r = resultstest.WithNoise(r.Number, nil, repeat(500, 8e6))
		}), plain, 8000, latency.BottleneckNoise},
		"the driver": {
			eachRound(3, func(r *latency.Round) { r.Verdict = latency.Invalid }), plain, 8000, latency.BottleneckDriver,
		},
		"an inconclusive step": {func(r *latency.Record) {
			r.Entries[2].Rounds[0] = resultstest.Round(0, append(repeat(480, 100e3), repeat(20, 9e6)...)...)
		}, plain, 3000, latency.BottleneckMachine},
		"the user's pool": {func(*latency.Record) {}, wait, 4000, latency.BottleneckPool},
		"lockcost's pool": {func(r *latency.Record) { r.Plan.Pool = 0 }, wait, 4000, latency.BottleneckBudget},
		"lockcost's pool before a slow server": {func(r *latency.Record) {
			r.Plan.Pool, r.Plan.Env = 0, results.ExternalEnv
			eachRound(7, func(r *latency.Round) { r.Driver.MeanUseNS = 11e6 })(r)
		}, wait, 4000, latency.BottleneckLatency},
		"a pool for which only the tail waits": {eachRound(7, func(r *latency.Round) {
			r.Spans[latency.SpanPoolWait] = results.Span{MeanNS: 1e5, P99NS: new(int64(9e6))}
		}), wait, 4000, latency.BottleneckPool},
		"a pool that a slow server has filled": {
			eachRound(7, func(r *latency.Round) { r.Driver.PoolSize = 600 }), wait, 4000, latency.BottleneckMachine,
		},
	} {
		l := summarizedSweep(t, c.change)[c.path].Lock
		if met, beyond := l.Limit(); l[met].RatePerS != c.rate || l[beyond].Bottleneck != c.want {
			t.Errorf("%s: got %v/s and %q, want %v/s and %q", name, l[met].RatePerS, l[beyond].Bottleneck, c.rate, c.want)
		}
	}
}

// A script that reads slo_checks must get the verdict of the table and of the exit status.
func TestSummarizeRecord_VerdictsOfASweep(t *testing.T) {
	for pool, want := range map[int]latency.SLOOutcome{2: latency.SLOMissed, 0: latency.SLOInconclusive} {
		r := resultstest.Sweep()
		beyondPool := r.Entries[7]
		r.Plan.Pool, r.Plan.Sweep.RatesPerS = pool, []float64{beyondPool.RatePerS}
		if err := SummarizeRecord(r); err != nil {
			t.Fatal(err)
		}
		shown, _ := Verdict(r.Capacity[1], r.Plan.Sweep.RatesPerS)
		i := slices.IndexFunc(r.SLOChecks, func(c latency.SLOCheck) bool { return c.Path == beyondPool.Name() })
		if saved := r.SLOChecks[i].Outcome; shown != want || saved != want {
			t.Errorf("--pool %d: %q is shown and %q is saved, want %q", pool, shown, saved, want)
		}
	}
}

func TestSummarizeRecord_UncheckedSLO(t *testing.T) {
	ofJob := latency.SLO{Span: latency.SpanJob, Percentile: results.P99, LimitNS: 50e6}
	for name, change := range map[string]func(*latency.Plan){
		"a job on lockcost's servers":  func(p *latency.Plan) { p.Sweep.SLOs = append(p.Sweep.SLOs, ofJob) },
		"a skipped path":               func(p *latency.Plan) { p.NotRun = []string{"etcd"} },
		"a rate that was not measured": func(p *latency.Plan) { p.Sweep.RatesPerS = []float64{1000, 2000} },
	} {
		r := resultstest.Sweep()
		change(&r.Plan)
		if err := SummarizeRecord(r); err != nil {
			t.Fatal(err)
		}
		if last := r.SLOChecks[len(r.SLOChecks)-1]; last.Doubt != latency.DoubtNotRun {
			t.Errorf("%s: the last check is %+v, want one that was not run", name, last)
		}
	}
}

func TestCapacity_Needs(t *testing.T) {
	got := summarizedSweep(t, func(r *latency.Record) { r.Plan.HoldNS = 40e6 })[1]
	got.SweptPath, got.Lock, got.Lag = latency.SweptPath{}, nil, nil
	want := latency.Capacity{
		RedisCPURatio: 0.18, LockPool: latency.PoolAdvice{Busy: 1, Size: 8},
		PoolsRunOutNS: 3.5e6, BusyWithoutReplica: 50, CommitsPerS: 3000,
		LedgerPool: latency.PoolAdvice{Busy: 2, Size: 12}, HeldLedgerPool: latency.PoolAdvice{Busy: 22, Size: 39},
	}
	if diff := cmp.Diff(want, got, cmpopts.EquateApprox(1e-9, 0)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	got = summarizedSweep(t, func(r *latency.Record) {
		r.Plan.HoldNS, r.Plan.Sweep.Paths[1].HoldsTransaction, r.Plan.Sweep.RatesPerS = 40e6, true, []float64{5000}
	})[1]
	if math.Round(6*got.LedgerPool.Busy) != 220 || got.LedgerPool != got.HeldLedgerPool {
		t.Errorf("at 5000/s with an open transaction: got %+v and %+v, want a sixth of 220 busy connections in both",
			got.LedgerPool, got.HeldLedgerPool)
	}
}

func TestCapacity_TestedPool(t *testing.T) {
	for name, c := range map[string]struct {
		pool     int
		endOfLag latency.Bottleneck
		want     bool
	}{
		"it ran short first":                   {2, latency.BottleneckPool, false},
		"the lag broke the SLO first":          {2, latency.BottleneckReplica, true},
		"it stands in for a shared connection": {8, latency.BottleneckPool, true},
	} {
		capacity := summarizedSweep(t, func(*latency.Record) {})[1]
		_, beyond := capacity.Lag.Limit()
		capacity.Pool, capacity.Lag[beyond].Bottleneck = c.pool, c.endOfLag
		if got := testedPoolSuffices(capacity, capacity.Lock, resultstest.Sweep().Plan); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}

// Redis is 20 ms away, and the tested pools of 50 are enough until the lag breaks the SLO.
func TestCapacity_WaitNeedsNoSmallerPool(t *testing.T) {
	for _, waitUseNS := range []int64{43e6, 39e6} { // the second is below the plain lock's by chance
		all := summarizedSweep(t, func(r *latency.Record) {
			r.Plan.Pool, r.Plan.Sweep.Paths[1].Pool, r.Plan.Sweep.SLOs[0].LimitNS = 50, 50, 50e6
			for _, e := range r.Entries {
				for i := range e.Rounds {
					e.Rounds[i].Driver = latency.DriverStats{PoolSize: 300, MeanUseNS: 41e6}
					if e.Path == "setnx-wait" {
						e.Rounds[i].Driver.MeanUseNS = waitUseNS
					}
				}
			}
		})
		plain, wait := all[0].LockPool, all[1].LockPool
		if want := max(plain.Size, poolFor(slowdown*wait.Busy, 0.01)); plain.Size <= 50 || wait.Size != want {
			t.Errorf("got %+v for the plain lock and %+v for WAIT, want over 50 and %d", plain, wait, want)
		}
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
		size := poolFor(busy, 0.01)
		if enough, fewer := waiting(busy, size), waiting(busy, size-1); enough > 0.01 || fewer <= 0.01 {
			t.Errorf("poolFor(%v) = %d, with which %.4f wait, and %.4f with one less", busy, size, enough, fewer)
		}
	}
}

func onlyStep(e latency.Entry) latency.Step {
	e.Series = latency.SeriesLock
	return StepOf(resultstest.SweepOf(e, p99of5ms), e)
}

func TestStepOf_MetOnlyAfterExclusions(t *testing.T) {
	e := resultstest.Entry("setnx", repeat(6, 3350)...)
	e.Rounds[0].Driver.Excluded = 35
	slow := resultstest.Entry("setnx", 40_000)
	e.Rounds[0].Spans[latency.SpanAcquireIntended] = slow.Rounds[0].Spans[latency.SpanAcquire]
	if got := onlyStep(e); got.Doubt != latency.DoubtDriver {
		t.Errorf("got %+v, want a step that the driver has left inconclusive", got)
	}
}

func TestStepOf_BriefPauseIsNoOverload(t *testing.T) {
	for inFlight, want := range map[int64]bool{3: false, 50: true} {
		e := resultstest.Entry("setnx", 1700, 1700, 1700)
		for i := range e.Rounds {
			round := &e.Rounds[i]
			round.Verdict, round.Reasons = latency.Saturated, []latency.Reason{latency.ReasonBacklog}
			round.Driver.InFlightAtEnd = inFlight
		}
		if got := onlyStep(e); got.Overloaded != want || (got.Bottleneck != "") != want {
			t.Errorf("with %d ms of arrivals left: got %+v, want overloaded = %v", inFlight, got, want)
		}
	}
}

func TestSummarizeRecord_EverySLO(t *testing.T) {
	r := resultstest.Sweep()
	sweep := r.Plan.Sweep
	sweep.SLOs = append(sweep.SLOs, latency.SLO{Span: latency.SpanAcquire, Percentile: results.P50, LimitNS: 4e6})
	if err := SummarizeRecord(r); err != nil {
		t.Fatal(err)
	}
	got, each := map[latency.SLO]int{}, len(sweep.Paths)*len(sweep.RatesPerS)
	for _, c := range r.SLOChecks {
		got[c.SLO]++
	}
	if got[sweep.SLOs[0]] != each || got[sweep.SLOs[1]] != each {
		t.Errorf("got %v checks, want %d of each SLO", got, each)
	}
}

func TestLagsBeyondSLO_LibraryHasItsOwnTimeout(t *testing.T) {
	slos := []latency.SLO{{Span: latency.SpanAcquire, Percentile: results.P99, LimitNS: 400e6}}
	for timeoutNS, want := range map[int64]bool{100e6: true, 0: false} {
		if got := LagsBeyondSLO(latency.SweptPath{WaitTimeoutNS: timeoutNS}, 150e6, slos); got != want {
			t.Errorf("with a lag of 150 ms and a known timeout of %d ns: got %t, want %t", timeoutNS, got, want)
		}
	}
}

func TestCapacity_PoolOfEachShard(t *testing.T) {
	one := summarizedSweep(t, func(*latency.Record) {})[1]
	three := summarizedSweep(t, func(r *latency.Record) { r.Plan.Shards = 3 })[1]
	if math.Abs(3*three.LockPool.Busy-one.LockPool.Busy) > 1e-9 || three.LedgerPool != one.LedgerPool {
		t.Errorf("got %+v and %+v, want a third of %+v, and %+v",
			three.LockPool, three.LedgerPool, one.LockPool, one.LedgerPool)
	}
}
