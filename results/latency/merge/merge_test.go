package merge

import (
	"fmt"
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
	"lockcost/results/latency"
	"lockcost/results/latency/runstore"
)

// fixture writes the driver directories of a synthetic run.
type fixture struct {
	t     *testing.T
	start time.Time
	edit  func(driver int, r *latency.Record) // applied before saving; optional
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

// write writes the records of all drivers, and returns the directory of the run.
func (m fixture) write(drivers int) string {
	run := m.t.TempDir()
	for number := 1; number <= drivers; number++ {
		m.writeDriver(DriverDir(run, number), number, drivers)
	}
	return run
}

// writeDriver writes the record of one driver to dir, and returns dir. Driver 0 of 0 is a run that is not distributed.
func (m fixture) writeDriver(dir string, driver, drivers int) string {
	m.t.Helper()
	dst, err := runstore.Runs.Create(dir)
	if err != nil {
		m.t.Fatal(err)
	}
	r := &latency.Record{
		Schema: latency.Schema,
		Plan: latency.Plan{
			Share: latency.Share{Driver: driver, Drivers: drivers, RunID: "a"},
			Load:  latency.Load{Rounds: testRuns, DurationNS: testSeconds * 1e9, RatePerS: testRate, OpTimeoutNS: 1e9},
		},
		Environment: results.Environment{Lockcost: "abc",
			Servers: []results.Server{{Name: "primary", Address: "10.0.0.5:6379"}}},
		Entries: []latency.Entry{{Path: "setnx"}},
	}
	for run := range testRuns {
		r.Entries[0].Rounds = append(r.Entries[0].Rounds, m.run(dir, run, driver, max(drivers, 1)))
	}
	if m.edit != nil {
		m.edit(driver, r)
	}
	if err := dst.Save(r); err != nil {
		m.t.Fatal(err)
	}
	return dir
}

// run records the driver's round-robin subset of the samples.
func (m fixture) run(dir string, run, driver, drivers int) latency.Round {
	started := m.start.Add(time.Duration(run) * time.Minute)
	log := hlog.RunLog{Dir: dir, File: "setnx.hlog", Round: run, Start: started}
	if err := log.Open(); err != nil {
		m.t.Fatal(err)
	}
	all := hlog.NewHistogram()
	for second := range testSeconds {
		var subset []int64
		for i, ns := range m.samples(run, second) {
			if i%drivers == max(driver-1, 0) {
				subset = append(subset, ns)
				all.Record(ns)
			}
		}
		samples := map[latency.SpanName][]int64{latency.SpanAcquire: subset, latency.SpanJob: subset}
		err := log.Write(hlog.Entry{Start: time.Duration(second) * time.Second, Length: time.Second, Samples: samples})
		if err != nil {
			m.t.Fatal(err)
		}
	}
	n := all.Count()
	cpu := 1000.0
	return latency.Round{
		Number: run, Interleaved: 1, StartedAt: started, AchievedPerS: float64(n) / testSeconds,
		Spans: map[latency.SpanName]results.Span{latency.SpanAcquire: hlog.Record(
			latency.SpanAcquire, all, all), latency.SpanJob: hlog.Record(latency.SpanJob, all, all)},
		Driver:   latency.DriverStats{Workers: 600 / drivers, StallMaxNS: 1000},
		Judgment: latency.Judgment{Verdict: latency.Valid, AcquireVerdict: latency.Valid},
		Counts:   latency.Counts{Offered: n, Completed: n, Granted: n, Errors: map[string]int64{}},
		Usage:    latency.Usage{CPUNS: map[string]float64{"primary": cpu}},
	}
}

func merge(t *testing.T, out string) (*latency.Record, string) {
	t.Helper()
	drivers, err := Open(out)
	if err != nil {
		t.Fatal(err)
	}
	dst, err := runstore.Runs.Create(out)
	if err != nil {
		t.Fatal(err)
	}
	r, err := drivers.Merge(dst)
	if err != nil {
		t.Fatal(err)
	}
	return r, out
}

func TestMerge_KeepsProblemsOfOneDriver(t *testing.T) {
	const audit = "the ledger was not audited: timeout"
	load := fixture{t: t, start: time.Unix(1e9, 0), edit: func(driver int, r *latency.Record) {
		if round := &r.Entries[0].Rounds[0]; driver == 2 {
			round.AuditFailure, round.DriverPauseRatio, round.TimedOut = audit, 0.25, 3
			r.Anomalies = []latency.Anomaly{{Kind: latency.DuplicateCharge, Count: 2}}
		}
	}}
	merged, _ := merge(t, load.write(2))
	if got := merged.Entries[0].Rounds[0]; got.AuditFailure != audit || got.DriverPauseRatio != 0.25 || got.TimedOut != 3 {
		t.Errorf("audit failure %q, pauses %v, %d timeouts; want %q, 0.25, 3",
			got.AuditFailure, got.DriverPauseRatio, got.TimedOut, audit)
	}
	if got := merged.Anomalies; len(got) != 1 || got[0].Count != 2 {
		t.Errorf("got anomalies %v, want the two orders that were charged twice", got)
	}
}

func TestMerge_EqualsSingleDriver(t *testing.T) {
	load := fixture{t: t, start: time.Date(2026, 1, 31, 12, 0, 0, 123456789, time.UTC)}
	single, err := runstore.Runs.Load(load.writeDriver(t.TempDir(), 0, 0))
	if err != nil {
		t.Fatal(err)
	}
	merged, out := merge(t, load.write(3))
	for i, want := range single.Entries[0].Rounds {
		got := merged.Entries[0].Rounds[i]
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
	intervals, err := hlog.Read(merged.Entries[0], out)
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
		edit    func(driver int, r *latency.Round)
		verdict latency.Verdict
		reason  string // the reasons and the drivers
	}{
		{"all valid", func(int, *latency.Round) {}, latency.Valid, ""},
		{"one invalid", func(driver int, r *latency.Round) {
			if driver == 2 {
				r.Verdict, r.Reasons = latency.Invalid, []latency.Reason{latency.ReasonDriverStalls}
			}
		}, latency.Invalid, "[driver-stalls] [2]"},
		{"one saturated", func(driver int, r *latency.Round) {
			if driver == 1 {
				r.Verdict = latency.Saturated
			}
		}, latency.Saturated, "[1]"},
		{"one saturated, merged invalid", func(driver int, r *latency.Round) {
			r.AchievedPerS /= 2
			if driver == 1 {
				r.Verdict = latency.Saturated
			}
		}, latency.Invalid, "[driver-late] []"},
		{"merged rate missed", func(_ int, r *latency.Round) { r.AchievedPerS /= 2 }, latency.Invalid, "[driver-late]"},
	} {
		load := fixture{t: t, start: time.Unix(1e9, 0), edit: func(driver int, r *latency.Record) {
			c.edit(driver, &r.Entries[0].Rounds[0])
		}}
		merged, _ := merge(t, load.write(3))
		round := merged.Entries[0].Rounds[0]
		text := fmt.Sprint(round.Reasons, round.VerdictDrivers)
		if round.Verdict != c.verdict || !strings.Contains(text, c.reason) {
			t.Errorf("%s: got %s (%q), want %s (%q)", c.name, round.Verdict, text, c.verdict, c.reason)
		}
	}
}

func TestMerge_PropagatesBounds(t *testing.T) {
	load := fixture{t: t, start: time.Unix(1e9, 0), edit: func(driver int, r *latency.Record) {
		if span := r.Entries[0].Rounds[0].Spans[latency.SpanAcquire]; driver == 2 {
			adjusted := hlog.NewHistogram()
			for range span.Count + 1 {
				adjusted.Record(1000)
			}
			span.TimedOutNS, span.AdjustedHistogram = 5e8, adjusted.Encode()
			r.Entries[0].Rounds[0].Spans[latency.SpanAcquire] = span
		}
	}}
	merged, _ := merge(t, load.write(2))
	if got := merged.Entries[0].Rounds[0].Spans[latency.SpanAcquire]; got.TimedOutNS != 5e8 ||
		got.AdjustedNS[results.P50] != 1000 {
		t.Errorf("%+v, want the timeout and the short half of driver 2", got)
	}
}

func TestOpen_InconsistentDrivers(t *testing.T) {
	third := func(edit func(*latency.Record)) string {
		return fixture{t: t, start: time.Unix(1e9, 0), edit: func(number int, r *latency.Record) {
			if number == 3 {
				edit(r)
			}
		}}.write(3)
	}
	without := func(number int) string {
		run := third(func(*latency.Record) {})
		if err := os.RemoveAll(DriverDir(run, number)); err != nil {
			t.Fatal(err)
		}
		return run
	}
	_, merged := merge(t, third(func(*latency.Record) {}))
	for want, run := range map[string]string{
		"cannot read the directory RUN/driver-1: it does not exist":    without(1),
		"the run has 3 drivers, but RUN lacks the results of driver-2": without(2),
		"RUN already holds a run: view it with: lockcost plot RUN":     merged,

		"RUN/driver-1 and RUN/driver-3 belong to different runs": third(func(r *latency.Record) { r.Plan.RunID = "b" }),
		"RUN/driver-3 holds the results of driver 2":             third(func(r *latency.Record) { r.Plan.Driver = 2 }),
		"RUN has no round that all drivers completed": third(func(r *latency.Record) {
			r.Entries[0].Rounds = nil
		}),
	} {
		if _, err := Open(run); err == nil || err.Error() != strings.ReplaceAll(want, "RUN", run) {
			t.Errorf("Open:\ngot  %v\nwant %s", err, want)
		}
	}
}

func TestMerge_KeepsCompletedRounds(t *testing.T) {
	load := fixture{t: t, start: time.Unix(1e9, 0), edit: func(number int, r *latency.Record) {
		r.Environment.Incidents = []string{"driver 2 of 3 was interrupted"}
		r.Entries[0].Rounds[1].Interrupted = number == 2
	}}
	_, out := merge(t, load.write(3))
	merged, err := runstore.Runs.Load(out)
	if err != nil {
		t.Fatal(err)
	}
	rounds := merged.Entries[0].Rounds
	if len(rounds) != 1 || rounds[0].Offered != testRate*testSeconds || !merged.Interrupted ||
		len(merged.Environment.Incidents) != 1 {
		t.Errorf("got %d rounds, interrupted %v, incidents %q; want the first round, and the reason once",
			len(rounds), merged.Interrupted, merged.Environment.Incidents)
	}
}

func TestMerge_ServerReports(t *testing.T) {
	load := fixture{t: t, start: time.Unix(1e9, 0), edit: func(number int, r *latency.Record) {
		report := results.ServerReport{Server: "primary", Forks: 1}
		report.Replicas.Add(r.StartedAt, 1)
		if number == 2 {
			report.Replicas.Add(r.EndedAt, 0)
		}
		r.Environment.Reports.Extend(report)
	}}
	_, out := merge(t, load.write(3))
	merged, err := runstore.Runs.Load(out)
	if err != nil {
		t.Fatal(err)
	}
	if got := merged.Environment.Reports; len(got) != 1 || got[0].Forks != 1 || len(got[0].Replicas) != 2 {
		t.Errorf("reports = %+v, want the one fork that all drivers saw, and the change that one saw", got)
	}
}

func TestMerge_TruncatedLog(t *testing.T) {
	load := fixture{t: t, start: time.Unix(1e9, 0)}
	run := load.write(2)
	two := DriverDir(run, 2)
	path := filepath.Join(two, "setnx"+results.LogExtension)
	info, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(path, info.Size()-10); err != nil {
		t.Fatal(err)
	}
	drivers, err := Open(run)
	if err != nil {
		t.Fatal(err)
	}
	dst, err := runstore.Runs.Create(filepath.Join(t.TempDir(), "merged"))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := drivers.Merge(dst); err == nil || !strings.Contains(err.Error(), two) {
		t.Errorf("got %v, want an error that names %s", err, two)
	}
	if err := dst.Discard(); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(dst.Name()); err == nil {
		t.Error("output directory still exists")
	}
}
