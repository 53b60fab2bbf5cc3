package analysis

import (
	"math"
	"math/rand/v2"
	"slices"

	"lockcost/results"
	"lockcost/results/resultstest"
)

// latency returns a random response time around a median, with a heavy tail.
func latency(rng *rand.Rand, medianNS float64) int64 {
	return int64(medianNS * math.Exp(0.12*rng.NormFloat64()+0.5*max(0, rng.ExpFloat64()-3)))
}

// trialsOf returns n trials with these events. Each event has a list with one value
// per trial, which is repeated if it is too short.
func trialsOf(n int, events map[results.Event][]int64) []results.Trial {
	trials := make([]results.Trial, n)
	for i := range trials {
		trials[i] = results.Trial{Index: i, Events: map[results.Event]int64{}, Errors: map[string]int64{}, Times: map[results.Moment]int64{}}
		for event, values := range events {
			trials[i].Events[event] = values[i%len(values)]
		}
	}
	return trials
}

// runsOf returns one valid run for each value, in nanoseconds.
func runsOf(span results.SpanName, values ...int64) []results.Run {
	var runs []results.Run
	for i, ns := range values {
		runs = append(runs, results.Run{Index: i, Verdict: results.Valid, Spans: map[results.SpanName]results.Span{span: resultstest.SpanOf(ns)}})
	}
	return runs
}

var p99of5ms = results.SLO{Span: results.SpanAcquire, Percentile: results.P99, LimitNS: 5e6}

// emptySweep returns a sweep without measurements.
func emptySweep() *results.Capacity {
	return &results.Capacity{
		Schema: results.CapacitySchema,
		Plan:   results.Plan{Paths: []string{"null", "ping", "setnx", "setnx-wait"}, Effect: results.EffectCharge, Env: "process", OpTimeoutNS: 1e9},
		Search: results.Search{SLOs: []results.SLO{p99of5ms}, FromPerS: 250, ToPerS: 64000, LeastPerS: 10, PrecisionRatio: 0.05, Runs: 6, Varied: []results.Vary{}},
	}
}

// stepRun returns a run that achieved the rate, with this P99 and its upper bound.
func stepRun(index int, rate float64, p99, upper int64) results.Run {
	return results.Run{
		Index: index, Verdict: results.Valid, Reasons: []string{}, AchievedPerS: rate, Offered: int64(2 * rate), Granted: int64(2 * rate), Completed: int64(2 * rate),
		Spans:   map[results.SpanName]results.Span{results.SpanAcquire: {Count: int64(2 * rate), MeanNS: p99 / 3, P50NS: new(p99 / 4), P90NS: new(p99 / 2), P99NS: &p99}, results.SpanJob: {MeanNS: p99}},
		UpperNS: map[results.SpanName]map[results.Percentile]int64{results.SpanAcquire: {results.P99: upper}},
	}
}

// stepOf returns a step of setnx.
func stepOf(rate float64, runs ...results.Run) results.Point {
	return results.Point{Path: results.Path{Path: "setnx", Options: map[string]string{}, Runs: runs}, RatePerS: rate, DurationNS: 2e9}
}

// repeated returns n equal runs.
func repeated(n int, run results.Run) (runs []results.Run) {
	for i := range n {
		run.Index = i
		runs = append(runs, run)
	}
	return runs
}

// ladder returns a sweep in which only the last rate misses the SLO.
func ladder(runs int, rates ...float64) *results.Capacity {
	c := emptySweep()
	for i, rate := range rates {
		p99 := int64(1e6)
		if i == len(rates)-1 {
			p99 = 9e6
		}
		c.Points = append(c.Points, stepOf(rate, repeated(runs, stepRun(0, rate, p99, p99))...))
	}
	return c
}

// passing returns a sweep in which every step passes.
func passing(runs int, rates ...float64) *results.Capacity {
	c := emptySweep()
	for _, rate := range rates {
		c.Points = append(c.Points, stepOf(rate, repeated(runs, stepRun(0, rate, 1e6, 1e6))...))
	}
	return c
}

// undriven returns a sweep in which the driver could not produce the highest rate.
func undriven(low, high float64) *results.Capacity {
	c := passing(6, low)
	run := stepRun(0, high, 1e6, 1e6)
	run.Verdict, run.Reasons = results.Invalid, []string{"lag"}
	c.Points = append(c.Points, stepOf(high, repeated(18, run)...)) // as many as Search.Tries allows
	return c
}

// variedPoint returns a point with a varied round trip. p50 has a value for each block.
func variedPoint(path, name, text string, number float64, p50 ...int64) results.Point {
	p := results.Point{Path: results.Path{Path: path, Options: map[string]string{}}, RatePerS: 300, Varied: &results.Value{Name: name, Text: text, Number: number}}
	for block, ns := range p50 {
		p.Runs = append(p.Runs, results.Run{Index: block, Verdict: results.Valid, Spans: map[results.SpanName]results.Span{results.SpanAcquire: {Count: 900, P50NS: &ns, P99NS: new(2 * ns)}}})
		p.Blocks = append(p.Blocks, block)
	}
	return p
}

// lined returns setnx-wait at several distances. It costs 100 µs plus one round
// trip more than setnx, plus some noise.
func lined(noise func() int64) *results.Capacity {
	c := emptySweep()
	c.Search.SLOs = []results.SLO{}
	c.Search.Varied = []results.Vary{{Name: "replica-rtt", Values: []string{"0", "1ms", "5ms"}}}
	base := []int64{200e3, 210e3, 220e3, 200e3, 190e3, 205e3}
	c.Points = append(c.Points, variedPoint("setnx", "replica-rtt", "0", 0, base...))
	for _, at := range []struct {
		text string
		ns   int64
	}{{"0", 0}, {"1ms", 1e6}, {"5ms", 5e6}} {
		ours := slices.Clone(base)
		for i := range ours {
			ours[i] += 100e3 + at.ns + noise()
		}
		c.Points = append(c.Points, variedPoint("setnx-wait", "replica-rtt", at.text, float64(at.ns), ours...))
	}
	return c
}
