package store_test

import (
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	"lockcost/plots/latencytext"
	"lockcost/plots/safetytext"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/latency/runstore"
	"lockcost/results/resultstest"
	"lockcost/results/safety"
	"lockcost/results/store"
)

// zeroField matches fields that only make a seed longer, and so mutations less effective.
var zeroField = regexp.MustCompile(`"\w+":(0|null|false|""),`)

// fuzzRecord checks that any record that loads can also be printed.
func fuzzRecord[R any](f *testing.F, kind store.Kind[R], seed *R, writers ...func(io.Writer, *R) error) {
	f.Add(zeroField.ReplaceAllString(mustMarshal(f, seed), ""))
	f.Add(`{"schema":"` + kind.Schema + `","paths":[{"runs":[{}]}],"scenarios":[{"runs":[{}]}]}`)
	writers = slices.AppendSeq(writers, maps.Values(kind.Views))
	dir := f.TempDir()
	f.Fuzz(func(t *testing.T, content string) {
		if err := os.WriteFile(filepath.Join(dir, kind.File), []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
		record, err := kind.Load(dir)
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
	fuzzRecord(f, runstore.Runs, &latency.Record{
		Schema:  latency.Schema,
		Plan:    latency.Plan{Load: latency.Load{RatePerS: 1000, Rounds: 1}, Effect: latency.EffectCharge},
		Entries: []latency.Entry{resultstest.Entry("setnx", 100), resultstest.Entry("fencing", 150)},
	}, latencytext.WriteSummary, latencytext.WriteDetails)
}

func FuzzLoad_Sweep(f *testing.F) {
	seed := resultstest.Sweep()
	seed.Entries = seed.Entries[4:5]
	seed.Entries[0].Rounds = seed.Entries[0].Rounds[:1]
	fuzzRecord(f, runstore.Runs, seed, func(w io.Writer, r *latency.Record) error {
		if r.Plan.Sweep == nil {
			return nil
		}
		return latencytext.WriteSweep(w, r, true)
	})
}

func FuzzLoad_Failover(f *testing.F) {
	seed := resultstest.Failover("setnx", resultstest.Events{safety.RecordedTwice: 1})
	seed.Schema = safety.FailoverSchema
	seed.Scenarios = append(seed.Scenarios, resultstest.Crash(time.Second, 50, 49))
	fuzzRecord(f, safety.Failovers, seed,
		func(w io.Writer, r *safety.Failover) error { return safetytext.WriteFailover(w, r, false) },
		func(w io.Writer, r *safety.Failover) error { return safetytext.WriteFailover(w, r, true) })
}

func FuzzLoad_Drill(f *testing.F) {
	fuzzRecord(f, safety.Drills, &safety.Drill{
		Schema: safety.DrillSchema, TriggerNS: 1e9, RecoveredNS: 3e9, EndNS: 5e9, Observable: true,
		Changes: []results.PrimaryChange{{To: results.RedisProcess{Addr: "a:1", RunID: "abc"}, SeenNS: 2e9}},
		Paths: []safety.DrillPath{{
			Path: "setnx", AtRisk: 9, Events: resultstest.Events{safety.LostGrant: 1},
			Errors: map[string]int64{"redis-timeout": 2},
		}},
	}, safetytext.WriteDrill)
}
