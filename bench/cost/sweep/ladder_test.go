package sweep

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"lockcost/bench/cost/testbed"
	"lockcost/bench/load"
	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/results/latency/quiet"
	"lockcost/results/resultstest"
	"lockcost/results/stats"
)

// climb returns the values that a ladder tries, in order, if each above limit has the bottleneck and each that is
// listed as open is inconclusive.
func climb(l latency.Ladder, next func(latency.Ladder) float64, limit float64, b latency.Bottleneck, open ...float64,
) (tried []float64) {
	for x := next(l); x > 0 && len(tried) < 50; x = next(l) {
		step := latency.Step{SLOCheck: latency.SLOCheck{RatePerS: x, Outcome: latency.SLOMet}, ReplicaRTTNS: int64(x)}
		if x > limit {
			step.Outcome, step.Bottleneck = latency.SLOMissed, b
		} else if slices.Contains(open, x) {
			step.Outcome = latency.SLOInconclusive
		}
		tried, l = append(tried, x), append(l, step)
		slices.SortFunc(l, func(a, b latency.Step) int { return int(a.ReplicaRTTNS - b.ReplicaRTTNS) })
	}
	return tried
}

func TestNextRate(t *testing.T) {
	const pool = latency.BottleneckPool
	next := func(l latency.Ladder) float64 {
		return nextRate(l, latency.Sweep{RatesPerS: []float64{1000, 3000}, MaxRatePerS: 20_000})
	}
	for name, c := range map[string]struct{ got, want []float64 }{
		"above the user's rates": {climb(nil, next, 9000, pool), []float64{1000, 3000, 6300, 13_000, 10_000, 8000}},
		"between them":           {climb(nil, next, 1500, pool), []float64{1000, 3000, 1600, 1300}},
		"below them":             {climb(nil, next, 400, pool), []float64{1000, 500, 250, 320, 400}},
		"at no rate":             {climb(nil, next, 0, pool), []float64{1000, 500, 250, 130}},
		"whatever the rate":      {climb(nil, next, 0, latency.BottleneckLatency), []float64{1000}},
		"not reached":            {climb(nil, next, 1e6, pool, 3000), []float64{1000, 3000, 6300, 13_000, 20_000}},
	} {
		if !slices.Equal(c.got, c.want) {
			t.Errorf("limit %s: tried %v, want %v", name, c.got, c.want)
		}
	}
}

func TestMaxRate(t *testing.T) {
	for _, c := range []struct {
		peak, given float64
		owned       bool
		want        float64
	}{
		{3000, 0, false, 6000},
		{3000, 4000, false, 4000},
		{3000, 20_000, false, 20_000},
		{load.MaxRate, 0, false, load.MaxRate},
		{3000, 0, true, DefaultMaxRate},
		{100_000, 0, true, 100_000},
		{3000, 4000, true, 4000},
	} {
		plan := NewPlan(testbed.Plan{}, nil, []float64{c.peak, 200})
		plan.MaxRate = c.given
		if got := plan.maxRate(&env.Stack{Owned: c.owned}); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

func TestNextLag(t *testing.T) {
	base := latency.Ladder{{SLOCheck: latency.SLOCheck{Outcome: latency.SLOMet}}}
	next := func(l latency.Ladder) float64 { return float64(nextLag(l, 100*time.Millisecond)) }
	want := []float64{2e6, 4e6, 8e6, 16e6, 32e6, 63e6, 80e6, 125e6, 13e6, 10e6}
	if got := climb(base, next, 9e6, latency.BottleneckLatency); !slices.Equal(got, want) {
		t.Errorf("tried %v, want %v", got, want)
	}
}

func needsRound(plan Plan, entry latency.Entry) bool {
	return plan.needsRound(resultstest.SweepOf(entry, DefaultSLO), latency.Comparison{Entries: []*latency.Entry{&entry}})
}

func TestNeedsRound_AfterNoise(t *testing.T) {
	plan := Plan{Plan: testbed.DefaultPlan()}
	plan.Rounds, plan.SLOs = stats.MinRounds, []latency.SLO{DefaultSLO}
	entry := latency.Entry{Series: latency.SeriesLock}
	c := latency.Comparison{Entries: []*latency.Entry{&entry}}
	for needsRound(plan, entry) {
		round := resultstest.WithNoise(len(entry.Rounds), slices.Repeat([]int64{1e6}, 600), nil)
		if round.Number < plan.Rounds {
			round = resultstest.WithNoise(round.Number, nil, slices.Repeat([]int64{1e6, 1e6, 9e6}, 200))
		}
		entry.Rounds = append(entry.Rounds, round)
		quiet.Pick(c, latency.Plan{})
	}
	step := analysis.StepOf(resultstest.SweepOf(entry, DefaultSLO), entry)
	if step.Outcome != latency.SLOMet || step.Disturbed {
		t.Errorf("once the machine was calm: got %+v, want the SLO met", step)
	}
}

func TestNeedsRound(t *testing.T) {
	plan := Plan{Plan: testbed.DefaultPlan()}
	plan.Rounds, plan.SLOs = stats.MinRounds, []latency.SLO{DefaultSLO}
	fast := slices.Repeat([]int64{1e6}, 500)
	for name, c := range map[string]struct {
		round func(round int) latency.Round
		want  int
	}{
		"met":    {func(n int) latency.Round { return resultstest.Round(n, fast...) }, 6},
		"missed": {func(n int) latency.Round { return resultstest.WithWaitTimeouts(50, n, fast...) }, 6},
		"overloaded": {func(n int) latency.Round {
			round := resultstest.Round(n, slices.Repeat([]int64{80e6}, 500)...)
			round.Verdict, round.Reasons = latency.Saturated, []latency.Reason{latency.ReasonBacklog}
			round.Driver.InFlightAtEnd = 80
			return round
		}, 3},
		"one stall": {func(n int) latency.Round {
			return resultstest.Round(n, append(slices.Repeat([]int64{80e6}, 50*max(1-n, 0)), fast...)...)
		}, 12},
	} {
		entry := latency.Entry{Series: latency.SeriesLock}
		for needsRound(plan, entry) {
			entry.Rounds = append(entry.Rounds, c.round(len(entry.Rounds)))
		}
		if len(entry.Rounds) != c.want {
			t.Errorf("%s: got %d rounds, want %d", name, len(entry.Rounds), c.want)
		}
	}
}

// A path is slow in 1.05 % of its acquires, so its true P99 is just above the limit.
func TestNeedsRound_RarelyMetByChance(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	const sweeps, samples, slowRatio = 200, 500, 0.0105
	plan := NewPlan(testbed.DefaultPlan(), nil, []float64{1000})
	plan.Rounds, plan.SLOs = stats.MinRounds, []latency.SLO{DefaultSLO}
	for _, burst := range []int{1, 5, 10} { // how many slow acquires come together
		t.Run(fmt.Sprint("bursts of ", burst), func(t *testing.T) {
			if burst < 10 {
				envtest.Weekly(t)
			}
			t.Parallel()
			random, met := rand.New(rand.NewPCG(1, uint64(burst))), 0
			for range sweeps {
				entry := latency.Entry{Series: latency.SeriesLock, Conditions: latency.Conditions{RatePerS: 1000}}
				for needsRound(plan, entry) {
					var all []int64
					for len(all) < samples {
						ns := DefaultSLO.LimitNS / 5
						if random.Float64() < slowRatio {
							ns = DefaultSLO.LimitNS * 11 / 10
						}
						all = append(all, slices.Repeat([]int64{ns}, burst)...)
					}
					entry.Rounds = append(entry.Rounds, resultstest.Round(len(entry.Rounds), all...))
				}
				if analysis.StepOf(resultstest.SweepOf(entry, DefaultSLO), entry).Outcome == latency.SLOMet {
					met++
				}
			}
			if t.Logf("met in %d of %d sweeps", met, sweeps); met > sweeps/20 {
				t.Errorf("want the SLO met in at most %d", sweeps/20)
			}
		})
	}
}
