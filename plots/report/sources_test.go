package report

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"lockcost/results"
	"lockcost/results/analysis"
	"lockcost/results/resultstest"
)

var (
	loopback = results.Conditions{RatePerS: 1000, Effect: results.EffectCharge}
	remote   = results.Conditions{
		RatePerS: 1000, Effect: results.EffectCharge, Network: results.Network{ReplicaRTTNS: 1e6, LedgerRTTNS: 1e6},
	}
)

// costs holds each path's difference from setnx, in microseconds.
type costs map[string]int64

// measured returns setnx and the other paths, summarized. Every cost is known to ± 10 µs.
func measured(conditions results.Conditions, diffs costs) (paths []results.Path) {
	for _, name := range append([]string{"setnx"}, slices.Sorted(maps.Keys(diffs))...) {
		run := results.Run{Verdict: results.Valid, Offered: 1000, Completed: 1000, Granted: 1000}
		p := results.Path{
			Path: name, Conditions: conditions, Solo: &run, Runs: []results.Run{run},
			Summary: map[results.SpanName]map[results.Percentile]results.Latency{},
			Cost:    map[results.SpanName]map[results.Percentile]results.Cost{},
		}
		for _, span := range results.Metrics {
			latency := results.Latency{ValueNS: 7e5, LowNS: 7e5, Samples: 1000}
			cost := results.Cost{Rounds: 9, DiffNS: 1000 * diffs[name], MarginNS: new(int64(10_000))}
			p.Summary[span] = map[results.Percentile]results.Latency{results.P50: latency, results.P99: latency}
			p.Cost[span] = map[results.Percentile]results.Cost{results.P50: cost}
		}
		paths = append(paths, p)
	}
	return paths
}

func runSource(comparisons ...[]results.Path) Source {
	paths := slices.Concat(comparisons...)
	plan := results.Plan{Effect: paths[0].Effect, RatePerS: paths[0].RatePerS}
	return Source{Kind: KindRun, content: content{run: &results.Record{Plan: plan, Paths: paths}}}
}

func failoverSource(f *results.Failover) Source {
	analysis.SummarizeFailover(f)
	return Source{Kind: KindFailover, content: content{failover: f}}
}

// guarded returns trials of every fault class, with duplicate calls but a correct ledger.
func guarded(path string) Source {
	return failoverSource(resultstest.Failover(path, resultstest.Events{results.ChargedTwice: 20}))
}

func markdownOf(t *testing.T, r *Report) string {
	t.Helper()
	var out strings.Builder
	if err := r.WriteMarkdown(&out); err != nil {
		t.Fatal(err)
	}
	return out.String()
}
