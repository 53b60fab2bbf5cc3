package analysis

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"lockcost/results"
)

func TestCheckSLO(t *testing.T) {
	path := func(l results.Latency) results.Path {
		l.Samples = 1000
		return results.Path{
			Path:       "setnx",
			Conditions: results.Conditions{RatePerS: 1000, Effect: results.EffectCharge},
			Runs:       []results.Run{{Verdict: results.Valid, Offered: 1000, Granted: 1000}},
			Summary: map[results.SpanName]map[results.Percentile]results.Latency{
				results.SpanAcquire: {results.P99: l}, results.SpanJob: {results.P99: l},
			},
		}
	}
	latency := results.Latency{ValueNS: 5000, LowNS: 4000}
	unchanged := func(*results.Record) {}
	reduceRate := func(r *results.Record) { r.Paths[0].RatePerS = 500 }
	type outcomes = []SLOOutcome
	for _, c := range []struct {
		name, slo string
		edit      func(*results.Record)
		want      outcomes
	}{
		{"at the limit", "p99=5us", unchanged, outcomes{SLOMet}},
		{"above the limit", "p99=3999ns", unchanged, outcomes{SLOMissed}},
		{"above only with driver stalls", "p99=4us", unchanged, outcomes{SLOUnknown}},
		{"too few samples", "p99.9=1s", unchanged, outcomes{SLOUnknown}},
		{"met at a reduced rate", "p99=1s", reduceRate, outcomes{SLOUnknown}},
		{"missed at a reduced rate", "job:p99=1us", reduceRate, outcomes{SLOMissed}},
		{"lower bound", "p99=1s", func(r *results.Record) {
			r.Paths[0] = path(results.Latency{ValueNS: 1, LowerBound: true})
		}, outcomes{SLOUnknown}},
		{"saturated", "p99=1s", func(r *results.Record) {
			r.Paths[0].Runs[0].Verdict = results.Saturated
		}, outcomes{SLOMissed}},
		{"failing", "p99=1s", func(r *results.Record) {
			r.Paths[0].Runs[0].Unreplicated = 20
		}, outcomes{SLOMissed}},
		{"mostly excluded", "p99=1s", func(r *results.Record) {
			r.Paths[0].Runs[0].Driver.Excluded = 900
		}, outcomes{SLOUnknown}},
		{"met only after exclusions", "p99=5us", func(r *results.Record) {
			r.Paths[0].Runs[0].Driver.Excluded = 70
			r.Paths[0].Summary[results.SpanAcquireIntended] = map[results.Percentile]results.Latency{
				results.P99: {ValueNS: 9000},
			}
		}, outcomes{SLOUnknown}},
		{"skipped", "p99=1s", func(r *results.Record) {
			r.Plan.NotRun = []string{"path setnx-wait: no replica"}
		}, outcomes{SLOMet, SLOUnknown}},
		{"only the control", "p99=1s", func(r *results.Record) {
			r.Paths[0].Control = true
		}, outcomes{SLOUnknown}},
	} {
		t.Run(c.name, func(t *testing.T) {
			slo, err := results.ParseSLO(c.slo)
			if err != nil {
				t.Fatal(err)
			}
			record := &results.Record{Plan: results.Plan{RatePerS: 1000}, Paths: []results.Path{path(latency)}}
			c.edit(record)
			var got outcomes
			for _, check := range CheckSLO(record, slo) {
				got = append(got, check.Outcome)
			}
			if diff := cmp.Diff(c.want, got); diff != "" {
				t.Errorf("outcomes (-want +got):\n%s", diff)
			}
		})
	}
}
