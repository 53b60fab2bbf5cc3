// Package resultstest provides test fixtures.
package resultstest

import (
	"encoding/json"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"testing"
	"time"

	"lockcost/results"
	"lockcost/results/hlog"
)

// Reference returns a record of results/reference, such as charge/run.json.
func Reference[R any](t testing.TB, name string) *R {
	t.Helper()
	_, here, _, _ := runtime.Caller(0)
	content, err := os.ReadFile(filepath.Join(filepath.Dir(here), "..", "reference", name))
	if err != nil {
		t.Fatal(err)
	}
	record := new(R)
	if err := json.Unmarshal(content, record); err != nil {
		t.Fatal(err)
	}
	return record
}

// SpanOf returns a span in which every percentile is ns.
func SpanOf(ns int64) results.Span {
	return results.Span{Count: 6000, MinNS: ns, MeanNS: ns, P50NS: &ns, P90NS: &ns, P99NS: &ns, P999NS: &ns, MaxNS: ns}
}

// FailingPath returns a path that refused every call, so it has no granted
// operations.
func FailingPath() results.Path {
	return results.Path{Path: "etcd",
		Runs: []results.Run{{Verdict: results.Failing, Reasons: []results.Reason{results.ReasonErrors},
			Offered: 6000, Completed: 6000, AchievedPerS: 1000,
			Errors: map[string]int64{"connection refused": 5900, "timeout": 100}, TimedOut: 100,
			Spans: map[results.SpanName]results.Span{results.SpanRefused: SpanOf(90_000)}}}}
}

// Run returns a valid run in which both the acquire and the job have these samples, in
// nanoseconds.
func Run(round int, samples ...int64) results.Run {
	h := hlog.NewHistogram()
	for _, ns := range samples {
		h.Record(ns)
	}
	n := h.Count()
	run := results.Run{
		Round: round, StartedAt: time.Unix(int64(10*round), 0), Verdict: results.Valid,
		RatePerS: 1000, Offered: n, Completed: n, Granted: n, Spans: map[results.SpanName]results.Span{},
	}
	for _, span := range results.Metrics {
		run.Spans[span] = hlog.Record(span, h, h)
	}
	return run
}

// WithWaitTimeouts returns a run like that of Run, with n more operations whose WAIT timed out after 100 ms.
func WithWaitTimeouts(n, round int, samples ...int64) results.Run {
	waits := slices.Repeat([]int64{100e6}, n)
	run := Run(round, slices.Concat(samples, waits)...)
	run.Granted, run.Unreplicated = int64(len(samples)), int64(n)
	run.Verdict, run.Reasons = results.Failing, []results.Reason{results.ReasonUnreplicated}
	for _, span := range results.Metrics {
		run.Spans[span.Failed()] = Run(round, waits...).Spans[span]
	}
	return run
}

// Path returns a path at 1000 jobs a second with a round for each latency, in microseconds.
// Each round has 500 equal samples.
func Path(name string, micros ...int64) results.Path {
	p := results.Path{Path: name, Conditions: results.Conditions{RatePerS: 1000, Effect: results.EffectCharge}}
	for round, us := range micros {
		p.Runs = append(p.Runs, Run(round, slices.Repeat([]int64{us * 1000}, 500)...))
	}
	return p
}

// Sweep returns an unsummarized sweep in which the lock alone misses a P99 of 5 ms between
// 10,000 and 13,000 a second, and the job between 1,300 and 2,000.
func Sweep() *results.Capacity {
	c := &results.Capacity{
		Schema:      results.CapacitySchema,
		Environment: results.Environment{Topology: "one primary"},
		Plan:        results.Plan{Paths: []string{"setnx", "fencing"}, Arrivals: "constant", Networks: []results.Network{{}}},
		Search: results.Search{
			SLOs:    []results.SLO{{Span: results.SpanAcquire, Percentile: results.P99, LimitNS: 5e6}},
			MaxPerS: 64000, DurationNS: 10e9, Rounds: results.MinRounds,
		},
	}
	for _, name := range c.Plan.Paths {
		for _, step := range []struct {
			effect results.Effect
			rate   float64
			micros int64
		}{
			{results.EffectNone, 10_000, 3000}, {results.EffectNone, 13_000, 8000},
			{results.EffectCharge, 1300, 3000}, {results.EffectCharge, 2000, 8000},
		} {
			p := Path(name, slices.Repeat([]int64{step.micros}, results.MinRounds)...)
			p.RatePerS, p.Effect = step.rate, step.effect
			c.Points = append(c.Points, results.Point{Path: p})
		}
	}
	return c
}
