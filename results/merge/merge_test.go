package merge

import (
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"lockcost/results"
	"lockcost/results/hlog"
	"lockcost/results/store"
)

// fixture writes the shard directories of a synthetic run.
type fixture struct {
	t     *testing.T
	start time.Time
	edit  func(shard int, r *results.Record) // applied before saving; optional
}

const (
	testRuns    = 2
	testSeconds = 3
	testRate    = 1200
)

// samples returns the deterministic samples of one second.
func (fixture) samples(run, second int) []int64 {
	rng := rand.New(rand.NewPCG(uint64(run), uint64(second)))
	all := make([]int64, testRate)
	for i := range all {
		all[i] = int64(200_000 * float64(1+run) * math.Exp(0.2*rng.NormFloat64()))
	}
	return all
}

// writeShard writes one shard and returns its directory. Shard 0 of 0 is an unsharded run.
func (m fixture) writeShard(shard, shards int) string {
	m.t.Helper()
	dir := filepath.Join(m.t.TempDir(), "run")
	dst, err := store.Runs.Create(dir)
	if err != nil {
		m.t.Fatal(err)
	}
	r := &results.Record{
		Schema: results.Schema,
		Plan: results.Plan{Shard: shard, Shards: shards, Rounds: testRuns, DurationNS: testSeconds * 1e9,
			RatePerS: testRate, OpTimeoutNS: 1e9},
		Environment: results.Environment{Lockcost: "abc",
			Servers: []results.Server{{Name: "primary", Address: "10.0.0.5:6379"}}},
		Paths: []results.Path{{Path: "setnx"}},
	}
	for run := range testRuns {
		r.Paths[0].Runs = append(r.Paths[0].Runs, m.run(dir, run, shard, max(shards, 1)))
	}
	if m.edit != nil {
		m.edit(shard, r)
	}
	if err := dst.Save(r); err != nil {
		m.t.Fatal(err)
	}
	return dir
}

// run records the shard's round-robin subset of the samples.
func (m fixture) run(dir string, run, shard, shards int) results.Run {
	started := m.start.Add(time.Duration(run) * time.Minute)
	log := hlog.RunLog{Dir: dir, File: "setnx.hlog", Round: run, Start: started}
	if err := log.Open(); err != nil {
		m.t.Fatal(err)
	}
	all := hlog.NewHistogram()
	for second := range testSeconds {
		var subset []int64
		for i, ns := range m.samples(run, second) {
			if i%shards == max(shard-1, 0) {
				subset = append(subset, ns)
				all.Record(ns)
			}
		}
		samples := map[results.SpanName][]int64{results.SpanAcquire: subset, results.SpanJob: subset}
		err := log.Write(hlog.Entry{Start: time.Duration(second) * time.Second, Length: time.Second, Samples: samples})
		if err != nil {
			m.t.Fatal(err)
		}
	}
	n := all.Count()
	cpu := 1000.0
	return results.Run{
		Round: run, Interleaved: 1, StartedAt: started, Verdict: results.Valid, Reasons: []string{},
		AcquireVerdict: results.Valid, AcquireReasons: []string{}, Offered: n, Completed: n,
		Granted: n, Errors: map[string]int64{},
		AchievedPerS: float64(n) / testSeconds, Spans: map[results.SpanName]results.Span{results.SpanAcquire: hlog.Record(
			results.SpanAcquire, all, all), results.SpanJob: hlog.Record(results.SpanJob, all, all)},
		Driver: results.DriverStats{Workers: 600 / shards, StallMaxNS: 1000},
		CPUNS:  map[string]float64{"primary": cpu},
	}
}

func merge(t *testing.T, dirs ...string) (*results.Record, string) {
	t.Helper()
	shards, err := Open(dirs)
	if err != nil {
		t.Fatal(err)
	}
	out := filepath.Join(t.TempDir(), "merged")
	dst, err := store.Runs.Create(out)
	if err != nil {
		t.Fatal(err)
	}
	r, err := shards.Merge(dst)
	if err != nil {
		t.Fatal(err)
	}
	return r, out
}

func TestMerge_KeepsProblemsOfOneShard(t *testing.T) {
	const audit = "the ledger was not audited: timeout"
	load := fixture{t: t, start: time.Unix(1e9, 0), edit: func(shard int, r *results.Record) {
		if run := &r.Paths[0].Runs[0]; shard == 2 {
			run.AuditFailure, run.DriverPauseRatio, run.TimedOut = audit, 0.25, 3
			r.Anomalies = []results.Anomaly{{Kind: results.DuplicateCharge, Count: 2}}
		}
	}}
	merged, _ := merge(t, load.writeShard(1, 2), load.writeShard(2, 2))
	if got := merged.Paths[0].Runs[0]; got.AuditFailure != audit || got.DriverPauseRatio != 0.25 || got.TimedOut != 3 {
		t.Errorf("audit failure %q, pauses %v, %d timeouts; want %q, 0.25, 3",
			got.AuditFailure, got.DriverPauseRatio, got.TimedOut, audit)
	}
	if got := merged.Anomalies; len(got) != 1 || got[0].Count != 2 {
		t.Errorf("got anomalies %v, want the two orders that were charged twice", got)
	}
}

func TestMerge_EqualsSingleDriver(t *testing.T) {
	load := fixture{t: t, start: time.Date(2026, 1, 31, 12, 0, 0, 123456789, time.UTC)}
	single, err := store.Runs.Load(load.writeShard(0, 0))
	if err != nil {
		t.Fatal(err)
	}
	merged, out := merge(t, load.writeShard(3, 3), load.writeShard(1, 3), load.writeShard(2, 3))
	for i, want := range single.Paths[0].Runs {
		got := merged.Paths[0].Runs[i]
		for name, span := range want.Spans {
			off := got.Spans[name].MeanNS - span.MeanNS // each driver's is rounded
			if off < -1 || off > 1 {
				t.Errorf("run %d: the mean of %s is %d, want %d", i, name, got.Spans[name].MeanNS, span.MeanNS)
			}
			span.MeanNS = got.Spans[name].MeanNS
			want.Spans[name] = span
		}
		want.Driver.Stalls = got.Driver.Stalls
		if !reflect.DeepEqual(got, want) {
			t.Errorf("run %d:\n got %+v\nwant %+v", i, got, want)
		}
	}
	intervals, err := hlog.Read(merged.Paths[0], out)
	if err != nil {
		t.Fatal(err)
	}
	if len(intervals) != testRuns*testSeconds*2 {
		t.Errorf("got %d intervals, want one per run, second and span", len(intervals))
	}
	for _, i := range intervals {
		samples, logged := load.samples(i.Round, int(i.StartNS/1e9)), hlog.NewHistogram()
		logged.Add(i.Samples)
		if logged.Count() != testRate || i.LengthNS != 1e9 || logged.Span().MaxNS != slices.Max(samples) {
			t.Errorf("run %d, from %d ns: %d samples in %d ns, up to %d", i.Round, i.StartNS, logged.Count(), i.LengthNS,
				logged.Span().MaxNS)
		}
	}
}

func TestMerge_WorstVerdictWins(t *testing.T) {
	for _, c := range []struct {
		name    string
		edit    func(shard int, r *results.Run)
		verdict results.Verdict
		reason  string
	}{
		{"all valid", func(int, *results.Run) {}, results.Valid, ""},
		{"one invalid", func(shard int, r *results.Run) {
			if shard == 2 {
				r.Verdict, r.Reasons = results.Invalid, []string{"stalled"}
			}
		}, results.Invalid, "shard 2: stalled"},
		{"one saturated", func(shard int, r *results.Run) {
			if shard == 1 {
				r.Verdict = results.Saturated
			}
		}, results.Saturated, "shards 1"},
		{"one saturated, merged invalid", func(shard int, r *results.Run) {
			r.AchievedPerS /= 2
			if shard == 1 {
				r.Verdict = results.Saturated
			}
		}, results.Invalid, "shards 1"},
		{"one without load", func(shard int, r *results.Run) {
			r.Verdict, r.Reasons = results.Invalid, []string{"stalled"}
			if shard == 3 {
				*r = results.Run{Verdict: results.Invalid, Reasons: []string{"late start"}}
			}
		}, results.Invalid, "shard 3: late start"},
		{"merged rate missed", func(_ int, r *results.Run) { r.AchievedPerS /= 2 }, results.Invalid, "idle"},
		{"clock skew", func(shard int, r *results.Run) {
			r.Clock = &results.Clock{OffsetNS: int64(shard) * 40e6, UncertaintyNS: 1e6}
		}, results.Invalid, "80.0 ms apart"},
		{"clocks in sync", func(shard int, r *results.Run) {
			r.Clock = &results.Clock{OffsetNS: 1e9 + int64(shard)*1e5, UncertaintyNS: 1e5}
		}, results.Valid, ""},
	} {
		load := fixture{t: t, start: time.Unix(1e9, 0), edit: func(shard int, r *results.Record) {
			c.edit(shard, &r.Paths[0].Runs[0])
		}}
		merged, _ := merge(t, load.writeShard(1, 3), load.writeShard(2, 3), load.writeShard(3, 3))
		run := merged.Paths[0].Runs[0]
		if text := strings.Join(run.Reasons, "; "); run.Verdict != c.verdict || !strings.Contains(text, c.reason) {
			t.Errorf("%s: got %s (%q), want %s (%q)", c.name, run.Verdict, text, c.verdict, c.reason)
		}
	}
}

func TestMerge_PropagatesBounds(t *testing.T) {
	load := fixture{t: t, start: time.Unix(1e9, 0), edit: func(shard int, r *results.Record) {
		if span := r.Paths[0].Runs[0].Spans[results.SpanAcquire]; shard == 2 {
			adjusted := hlog.NewHistogram()
			for range span.Count + 1 {
				adjusted.Record(1000)
			}
			span.TimedOutNS, span.AdjustedHistogram = 5e8, adjusted.Encode()
			r.Paths[0].Runs[0].Spans[results.SpanAcquire] = span
		}
	}}
	merged, _ := merge(t, load.writeShard(1, 2), load.writeShard(2, 2))
	if got := merged.Paths[0].Runs[0].Spans[results.SpanAcquire]; got.TimedOutNS != 5e8 ||
		got.AdjustedNS[results.P50] != 1000 {
		t.Errorf("%+v, want the timeout and the short half of shard 2", got)
	}
}

func TestOpen_InconsistentShards(t *testing.T) {
	load := fixture{t: t, start: time.Unix(1e9, 0)}
	edited := func(shard int, edit func(*results.Record)) string {
		other := load
		other.edit = func(_ int, r *results.Record) { edit(r) }
		return other.writeShard(shard, 3)
	}
	one, two, three := load.writeShard(1, 3), load.writeShard(2, 3), load.writeShard(3, 3)
	truncated := load.writeShard(3, 3)
	if err := os.Truncate(filepath.Join(truncated, "run.json"), 1000); err != nil {
		t.Fatal(err)
	}
	other := load.writeShard(3, 3)
	if err := os.WriteFile(filepath.Join(other, "run.json"), []byte(`{"schema": "lockcost/run/v0"}`), 0o644); err != nil {
		t.Fatal(err)
	}
	ofFour, unsharded, merged := load.writeShard(3, 4), load.writeShard(0, 0), load.writeShard(0, 3)
	// In want, LAST stands for the last directory.
	different := one + " and LAST belong to different runs: "
	for _, c := range []struct {
		dirs []string
		want string
	}{
		{nil, "no shard directories given"},
		{[]string{one, three}, "want 3 shards, missing: 2"},
		{[]string{one, two, two}, "shard 2 of 3 is given twice: LAST and LAST"},
		{[]string{one, two, ofFour}, one + " is one of 3 shards, and LAST one of 4: they belong to different runs"},
		{[]string{unsharded}, "LAST is not sharded: see lockcost run --shard"},
		{[]string{merged}, "LAST is already merged"},
		{[]string{one, two, truncated}, "LAST/run.json is incomplete or corrupt: unexpected end of JSON input"},
		{[]string{one, two, other}, `LAST/run.json has the schema "lockcost/run/v0", and ` +
			`this lockcost reads "` + results.Schema + `": measure again with this version, or use the lockcost that wrote it`},
		{[]string{one, two, filepath.Join(t.TempDir(), "absent")}, "cannot read the directory LAST: it does not exist"},
		{[]string{one, two, edited(3, func(r *results.Record) { r.Plan.Seed = 7 })}, different + "seed: 0 and 7"},
		{[]string{one, two, edited(3, func(r *results.Record) { r.Plan.TTLNS = 7 })}, different + "ttl_ns: 0 and 7"},
		{[]string{one, two, edited(3, func(r *results.Record) { r.Environment.Lockcost = "abd" })},
			different + "version of lockcost: abc and abd"},
		{[]string{one, two, edited(3, func(r *results.Record) { r.Environment.Servers[0].Address = "10.0.0.6:6379" })},
			different + "primary: 10.0.0.5:6379 and 10.0.0.6:6379"},
		{[]string{one, two, edited(3, func(r *results.Record) { r.Interrupted = true })},
			"LAST was interrupted: rerun all shards"},
		{[]string{one, two, edited(3, func(r *results.Record) { r.Paths[0].Runs = r.Paths[0].Runs[:1] })},
			"LAST is incomplete: 1 of 2 runs of setnx; its driver is still running or was killed"},
	} {
		if n := len(c.dirs); n > 0 {
			c.want = strings.ReplaceAll(c.want, "LAST", c.dirs[n-1])
		}
		if _, err := Open(c.dirs); err == nil || err.Error() != c.want {
			t.Errorf("Open:\ngot  %v\nwant %s", err, c.want)
		}
	}
}

func TestMerge_TruncatedLog(t *testing.T) {
	load := fixture{t: t, start: time.Unix(1e9, 0)}
	one, two := load.writeShard(1, 2), load.writeShard(2, 2)
	path := filepath.Join(two, "setnx"+results.LogExtension)
	info, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(path, info.Size()-10); err != nil {
		t.Fatal(err)
	}
	shards, err := Open([]string{one, two})
	if err != nil {
		t.Fatal(err)
	}
	dst, err := store.Runs.Create(filepath.Join(t.TempDir(), "merged"))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := shards.Merge(dst); err == nil || !strings.Contains(err.Error(), two) {
		t.Errorf("got %v, want an error that names %s", err, two)
	}
	if err := dst.Discard(); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(dst.Name()); err == nil {
		t.Error("output directory still exists")
	}
}
