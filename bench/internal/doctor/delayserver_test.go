package doctor

import (
	"context"
	"testing"
	"time"

	"lockcost/bench/load"
	"lockcost/env/envtest"
	"lockcost/env/placement"
	"lockcost/results"
	"lockcost/results/analysis"
	"lockcost/results/text"
)

// Nine short rounds must resolve a latency difference of 100 µs.
func TestDelayServer_Resolves100Microseconds(t *testing.T) {
	envtest.Long(t)
	envtest.RequireDedicatedCPU(t)
	record := results.Record{Paths: []results.Path{{Path: results.Baseline}, {Path: "slower"}}}
	for i, after := range []time.Duration{200 * us, 300 * us} {
		server, err := StartDelayServer(t.Context(), placement.Current().Pin(), []time.Duration{after})
		if err != nil {
			t.Fatal(err)
		}
		defer server.Close()
		for round := range 9 {
			record.Paths[i].Runs = append(record.Paths[i].Runs, measureDelayServer(t, server, round))
		}
	}
	if err := analysis.Summarize(record.Paths); err != nil {
		t.Fatal(err)
	}
	for _, p := range []results.Percentile{results.P50, results.P99} {
		cost := record.Paths[1].Cost[results.SpanAcquire][p]
		t.Logf("%s: %s", p.Title(), text.Cost(cost))
		if p == results.P50 && (!cost.Resolved() || cost.DiffNS < 50_000 || cost.DiffNS > 200_000) {
			t.Errorf("P50 difference = %s, want about 100 µs", text.Cost(cost))
		}
	}
}

func measureDelayServer(t *testing.T, server *DelayServer, round int) results.Run {
	t.Helper()
	locker := server.Locker(0)
	plan := load.Plan{
		Rate: baseRate, Duration: 400 * time.Millisecond, Warmup: 20 * time.Millisecond, Workers: connections,
		Timeout: time.Second,
		Stages:  []results.SpanName{results.SpanAcquireService},
	}
	recording, err := load.Run(t.Context(), plan, load.Operation(func(ctx context.Context, o *load.Op) error {
		_, err := locker.TryLock(ctx, "", time.Second)
		o.End(0)
		return err
	}).Job)
	if err != nil {
		t.Fatal(err)
	}
	return results.Run{Round: round, Verdict: results.Valid, Spans: recording.Recorded}
}
