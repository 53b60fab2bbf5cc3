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

// madeLoad is the samples of one load, by second, run and span, and folders in
// which drivers have left them.
type madeLoad struct {
	t     *testing.T
	begin time.Time
	edit  func(shard int, r *results.Record) // before it is saved; nil for nothing
}

const (
	madeRuns    = 2
	madeSeconds = 3
	madePerS    = 1200
)

// samples are those of a second, the same each time.
func (madeLoad) samples(run, second int) []int64 {
	rng := rand.New(rand.NewPCG(uint64(run), uint64(second)))
	all := make([]int64, madePerS)
	for i := range all {
		all[i] = int64(200_000 * float64(1+run) * math.Exp(0.2*rng.NormFloat64()))
	}
	return all
}

// leave is what driver shard of shards leaves; 0 of 0 had no others.
func (m madeLoad) leave(shard, shards int) string {
	m.t.Helper()
	dir := filepath.Join(m.t.TempDir(), "run")
	folder, err := store.Runs.Create(dir)
	if err != nil {
		m.t.Fatal(err)
	}
	r := &results.Record{
		Schema:      results.Schema,
		Plan:        results.Plan{Shard: shard, Shards: shards, Rounds: madeRuns, DurationNS: madeSeconds * 1e9, RatePerS: madePerS, OpTimeoutNS: 1e9},
		Environment: results.Environment{Lockcost: "abc", Servers: []results.Server{{Name: "primary", Address: "10.0.0.5:6379"}}},
		Paths:       []results.Path{{Path: "setnx"}},
	}
	for run := range madeRuns {
		r.Paths[0].Runs = append(r.Paths[0].Runs, m.run(dir, run, shard, max(shards, 1)))
	}
	if m.edit != nil {
		m.edit(shard, r)
	}
	if err := folder.Save(r); err != nil {
		m.t.Fatal(err)
	}
	return dir
}

// run has every shards-th sample, from the shard's first on.
func (m madeLoad) run(dir string, run, shard, shards int) results.Run {
	started := m.begin.Add(time.Duration(run) * time.Minute)
	log := hlog.RunLog{Dir: dir, File: "setnx.hlog", Round: run, Began: started}
	if err := log.Open(); err != nil {
		m.t.Fatal(err)
	}
	all := hlog.NewHistogram()
	for second := range madeSeconds {
		var ours []int64
		for i, ns := range m.samples(run, second) {
			if i%shards == max(shard-1, 0) {
				ours = append(ours, ns)
				all.Record(ns)
			}
		}
		samples := hlog.PackSamples(map[results.SpanName][]int64{results.SpanAcquire: ours, results.SpanJob: ours})
		end, err := log.Write(hlog.Second{Start: time.Duration(second) * time.Second, Length: time.Second, Samples: samples})
		if err != nil {
			m.t.Fatal(err)
		}
		log.End = end
	}
	n := all.Count()
	cpu := 1000.0
	return results.Run{
		Round: run, Interleaved: 1, StartedAt: started, Verdict: results.Valid, Reasons: []string{}, Offered: n, Completed: n, Granted: n, Errors: map[string]int64{},
		AchievedPerS: float64(n) / madeSeconds, Spans: map[results.SpanName]results.Span{results.SpanAcquire: hlog.Record(results.SpanAcquire, all, all), results.SpanJob: hlog.Record(results.SpanJob, all, all)},
		Instrument: results.Instrument{Workers: 600 / shards, StallMaxNS: 1000},
		Resources:  map[string]results.Resources{"primary": {CPUNS: &cpu}},
	}
}

func merge(t *testing.T, dirs ...string) (*results.Record, string) {
	t.Helper()
	shards, err := Open(dirs)
	if err != nil {
		t.Fatal(err)
	}
	out := filepath.Join(t.TempDir(), "merged")
	folder, err := store.Runs.Create(out)
	if err != nil {
		t.Fatal(err)
	}
	r, err := shards.Merge(folder)
	if err != nil {
		t.Fatal(err)
	}
	return r, out
}

func TestMergedShardsAreAsOneDriverWouldHaveLeftThem(t *testing.T) {
	load := madeLoad{t: t, begin: time.Date(2026, 1, 31, 12, 0, 0, 123456789, time.UTC)}
	alone, err := store.Runs.Load(load.leave(0, 0))
	if err != nil {
		t.Fatal(err)
	}
	merged, out := merge(t, load.leave(3, 3), load.leave(1, 3), load.leave(2, 3))
	for i, want := range alone.Paths[0].Runs {
		got := merged.Paths[0].Runs[i]
		for name, span := range want.Spans {
			off := got.Spans[name].MeanNS - span.MeanNS // each driver's is rounded
			if off < -1 || off > 1 {
				t.Errorf("run %d: the mean of %s is %d, want %d", i, name, got.Spans[name].MeanNS, span.MeanNS)
			}
			span.MeanNS = got.Spans[name].MeanNS
			want.Spans[name] = span
		}
		if want.Instrument.Stalls = got.Instrument.Stalls; !reflect.DeepEqual(got, want) {
			t.Errorf("run %d:\n got %+v\nwant %+v", i, got, want)
		}
	}
	intervals, err := hlog.Read(merged.Paths[0], out, 0)
	if err != nil {
		t.Fatal(err)
	}
	if len(intervals) != madeRuns*madeSeconds*2 {
		t.Errorf("%d intervals", len(intervals))
	}
	for _, i := range intervals {
		samples, logged := load.samples(i.Round, int(i.StartNS/1e9)), hlog.NewHistogram()
		logged.Add(i.Samples)
		if logged.Count() != madePerS || i.LengthNS != 1e9 || logged.Max() != slices.Max(samples) {
			t.Errorf("run %d, from %d ns: %d samples in %d ns, up to %d", i.Round, i.StartNS, logged.Count(), i.LengthNS, logged.Max())
		}
	}
}

func TestAMergedRunIsNeverBetterThanItsWorstPart(t *testing.T) {
	for _, c := range []struct {
		what    string
		edit    func(shard int, r *results.Run)
		verdict results.Verdict
		reason  string
	}{
		{"all valid", func(int, *results.Run) {}, results.Valid, ""},
		{"one invalid", func(shard int, r *results.Run) {
			if shard == 2 {
				r.Verdict, r.Reasons = results.Invalid, []string{"it slept"}
			}
		}, results.Invalid, "shard 2: it slept"},
		{"one saturated", func(shard int, r *results.Run) {
			if shard == 1 {
				r.Verdict = results.Saturated
			}
		}, results.Saturated, "shards 1"},
		{"one saturated, and all together invalid", func(shard int, r *results.Run) {
			if r.AchievedPerS /= 2; shard == 1 {
				r.Verdict = results.Saturated
			}
		}, results.Invalid, "shards 1"},
		{"one that had no part in it", func(shard int, r *results.Run) {
			r.Verdict, r.Reasons = results.Invalid, []string{"it slept"}
			if shard == 3 {
				*r = results.Run{Verdict: results.Invalid, Reasons: []string{"it came too late"}}
			}
		}, results.Invalid, "shard 3: it came too late"},
		{"rate missed by all together", func(_ int, r *results.Run) { r.AchievedPerS /= 2 }, results.Invalid, "idle"},
		{"clocks apart", func(shard int, r *results.Run) {
			r.Clock = &results.Clock{OffsetNS: int64(shard) * 40e6, UncertaintyNS: 1e6}
		}, results.Invalid, "80.0 ms apart"},
		{"clocks together", func(shard int, r *results.Run) {
			r.Clock = &results.Clock{OffsetNS: 1e9 + int64(shard)*1e5, UncertaintyNS: 1e5}
		}, results.Valid, ""},
	} {
		load := madeLoad{t: t, begin: time.Unix(1e9, 0), edit: func(shard int, r *results.Record) { c.edit(shard, &r.Paths[0].Runs[0]) }}
		merged, _ := merge(t, load.leave(1, 3), load.leave(2, 3), load.leave(3, 3))
		run := merged.Paths[0].Runs[0]
		if text := strings.Join(run.Reasons, "; "); run.Verdict != c.verdict || !strings.Contains(text, c.reason) {
			t.Errorf("%s: %s: %q", c.what, run.Verdict, text)
		}
	}
}

func TestBoundsOfAPartAreBoundsOfTheWhole(t *testing.T) {
	load := madeLoad{t: t, begin: time.Unix(1e9, 0), edit: func(shard int, r *results.Record) {
		if span := r.Paths[0].Runs[0].Spans[results.SpanAcquire]; shard == 2 {
			shortest := hlog.NewHistogram()
			for range span.Count + 1 {
				shortest.Record(1000)
			}
			span.TimedOutNS, span.ShortestHistogram = 5e8, shortest.Encode()
			r.Paths[0].Runs[0].Spans[results.SpanAcquire] = span
		}
	}}
	merged, _ := merge(t, load.leave(1, 2), load.leave(2, 2))
	if got := merged.Paths[0].Runs[0].Spans[results.SpanAcquire].Bounds; got.TimedOutNS != 5e8 || got.ShortestNS[results.P50] != 1000 {
		t.Errorf("%+v, want the timeout and the short half of shard 2", got)
	}
}

func TestShardsThatDoNotBelongTogetherAreRefused(t *testing.T) {
	load := madeLoad{t: t, begin: time.Unix(1e9, 0)}
	edited := func(shard int, edit func(*results.Record)) string {
		other := load
		other.edit = func(_ int, r *results.Record) { edit(r) }
		return other.leave(shard, 3)
	}
	one, two, three := load.leave(1, 3), load.leave(2, 3), load.leave(3, 3)
	cut := load.leave(3, 3)
	if err := os.Truncate(filepath.Join(cut, "run.json"), 1000); err != nil {
		t.Fatal(err)
	}
	other := load.leave(3, 3)
	if err := os.WriteFile(filepath.Join(other, "run.json"), []byte(`{"schema": "lockcost/run/v0"}`), 0o644); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		dirs  []string
		names []string // in the error
	}{
		{nil, []string{"folders"}},
		{[]string{one, three}, []string{"missing: 2"}},
		{[]string{one, two, two}, []string{"shard 2 of 3", "twice", two}},
		{[]string{one, two, load.leave(3, 4)}, []string{"one of 3", "one of 4"}},
		{[]string{load.leave(0, 0)}, []string{"alone", "--shard"}},
		{[]string{load.leave(0, 3)}, []string{"merged already"}},
		{[]string{one, two, cut}, []string{"incomplete or damaged", cut}},
		{[]string{one, two, other}, []string{"lockcost/run/v0", other}},
		{[]string{one, two, filepath.Join(t.TempDir(), "absent")}, []string{"absent"}},
		{[]string{one, two, edited(3, func(r *results.Record) { r.Plan.Seed = 7 })}, []string{"seed: 0 and 7"}},
		{[]string{one, two, edited(3, func(r *results.Record) { r.Plan.TTLNS = 7 })}, []string{"ttl_ns"}},
		{[]string{one, two, edited(3, func(r *results.Record) { r.Environment.Lockcost = "abd" })}, []string{"version of lockcost: abc and abd"}},
		{[]string{one, two, edited(3, func(r *results.Record) { r.Environment.Servers[0].Address = "10.0.0.6:6379" })}, []string{"primary", "10.0.0.6"}},
		{[]string{one, two, edited(3, func(r *results.Record) { r.Interrupted = true })}, []string{"interrupted"}},
		{[]string{one, two, edited(3, func(r *results.Record) { r.Paths[0].Runs = r.Paths[0].Runs[:1] })}, []string{"1 of 2 runs of setnx"}},
	} {
		_, err := Open(c.dirs)
		for _, name := range c.names {
			if err == nil || !strings.Contains(err.Error(), name) {
				t.Errorf("the error does not name %q: %v", name, err)
			}
		}
	}
}

func TestALogThatIsNotWholeIsNoticed(t *testing.T) {
	load := madeLoad{t: t, begin: time.Unix(1e9, 0)}
	one, two := load.leave(1, 2), load.leave(2, 2)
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
	folder, err := store.Runs.Create(filepath.Join(t.TempDir(), "merged"))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := shards.Merge(folder); err == nil || !strings.Contains(err.Error(), two) {
		t.Errorf("the error does not name the folder: %v", err)
	}
	if err := folder.Discard(); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(folder.Dir()); err == nil {
		t.Error("something was left")
	}
}
