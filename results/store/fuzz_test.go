package store

import (
	"io"
	"maps"
	"regexp"
	"slices"
	"testing"
	"time"

	"lockcost/plots/text"
	"lockcost/results"
	"lockcost/results/resultstest"
)

// zeroField matches fields that only make a seed longer, and so mutations less effective.
var zeroField = regexp.MustCompile(`"\w+":(0|null|false|""),`)

// fuzzRecord checks that any record that loads can also be printed.
func fuzzRecord[R any](f *testing.F, kind Kind[R], seed *R, writers ...func(io.Writer, *R) error) {
	f.Add(zeroField.ReplaceAllString(mustMarshal(f, seed), ""))
	f.Add(`{"schema":"` + kind.schema + `","paths":[{"runs":[{}]}],"scenarios":[{"runs":[{}]}]}`)
	writers = slices.AppendSeq(writers, maps.Values(kind.views))
	dir := f.TempDir()
	f.Fuzz(func(t *testing.T, content string) {
		record, err := kind.decode(dir, []byte(content))
		if err != nil {
			return
		}
		for _, write := range writers {
			if err := write(io.Discard, record); err != nil {
				t.Error(err)
			}
		}
	})
}

func FuzzLoad_Run(f *testing.F) {
	fuzzRecord(f, Runs, &results.Record{
		Schema: results.Schema,
		Plan:   results.Plan{RatePerS: 1000, Effect: results.EffectCharge, Rounds: 1},
		Paths:  []results.Path{resultstest.Path("setnx", 100), resultstest.Path("fencing", 150)},
	}, text.WriteSummary, text.WriteDetails)
}

func FuzzLoad_Sweep(f *testing.F) {
	seed := resultstest.Sweep()
	seed.Paths = seed.Paths[4:5]
	seed.Paths[0].Runs = seed.Paths[0].Runs[:1]
	fuzzRecord(f, Runs, seed, func(w io.Writer, r *results.Record) error {
		if r.Plan.Sweep == nil {
			return nil
		}
		return text.WriteSweep(w, r, true)
	})
}

func FuzzLoad_Failover(f *testing.F) {
	seed := resultstest.Failover("setnx", resultstest.Events{results.RecordedTwice: 1})
	seed.Schema = results.FailoverSchema
	seed.Scenarios = append(seed.Scenarios, resultstest.Crash(time.Second, 50, 49))
	fuzzRecord(f, Failovers, seed,
		func(w io.Writer, r *results.Failover) error { return text.WriteFailover(w, r, false) },
		func(w io.Writer, r *results.Failover) error { return text.WriteFailover(w, r, true) })
}

func FuzzLoad_Drill(f *testing.F) {
	fuzzRecord(f, Drills, &results.Drill{
		Schema: results.DrillSchema, TriggerNS: 1e9, RecoveredNS: 3e9, EndNS: 5e9, Observable: true,
		Changes: []results.PrimaryChange{{To: results.RedisProcess{Addr: "a:1", RunID: "abc"}, SeenNS: 2e9}},
		Paths: []results.DrillPath{{
			Path: "setnx", AtRisk: 9, Events: resultstest.Events{results.LostGrant: 1},
			Errors: map[string]int64{"redis-timeout": 2},
		}},
	}, text.WriteDrill)
}
